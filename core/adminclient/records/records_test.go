package records_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/adminclient/records"
	"github.com/quorate/quorate/core/adminclient/schemas"
	"github.com/quorate/quorate/core/adminclient/schemas/schemastest"
	"github.com/quorate/quorate/test/quoratetest"
)

var ample = records.Limits{Bytes: 1 << 30, Time: time.Hour}

// fixture is a topic of three partitions.
type fixture struct {
	*testing.T
	server, topic string
	client        *kgo.Client
}

func TestOnBroker(t *testing.T) {
	server := quoratetest.Start(t, quoratetest.Config{}).Addrs()[0]
	for name, test := range map[string]func(fixture){
		"paging": testPaging, "transactions": testTransactions, "vacant-offsets": testVacantOffsets, "large-batches": testLargeBatches,
		"deleted-start": testDeletedStart, "scan": testScan, "tail": testTail, "produce": testProduce, "absent": testAbsent,
		"unreachable": testUnreachable, "quota": testQuota, "decoding": testDecoding,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := fixture{T: t, server: server, topic: name}
			f.client = f.connect()
			_, err := kadm.NewClient(f.client).CreateTopic(t.Context(), 3, 1, nil, name)
			f.must(err)
			for f.open(records.Scope{}, ample).Notes() != nil { // until the logs are open
				f.must(t.Context().Err())
			}
			test(f)
		})
	}
}

func (f fixture) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f fixture) equal(what string, got, want any) {
	f.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		f.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

func (f fixture) connect(opts ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(opts, kgo.SeedBrokers(f.server), kgo.DefaultProduceTopic(f.topic), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerLinger(0), kgo.ProducerBatchMaxBytes(64<<20), kgo.RetryBackoffFn(func(int) time.Duration { return 5 * time.Millisecond }))...)
	f.must(err)
	f.Cleanup(client.Close)
	return client
}

// write writes count records to a partition. Record i has the timestamp at(i), in seconds.
func (f fixture) write(client *kgo.Client, partition int32, count int, at func(i int) int) {
	f.Helper()
	var all []*kgo.Record
	for i := range count {
		all = append(all, &kgo.Record{Partition: partition, Value: fmt.Append(nil, "value ", i), Timestamp: time.Unix(int64(1e9+at(i)), 0)})
	}
	f.must(client.ProduceSync(f.Context(), all...).FirstErr())
}

func inOrder(i int) int { return i }

func (f fixture) open(scope records.Scope, limits records.Limits) *records.Reader {
	f.Helper()
	scope.Topic = f.topic
	r, err := records.Open(f.Context(), f.client, records.NewDecoder(), records.NewBudget(limits), scope)
	f.must(err)
	return r
}

func (f fixture) target(text string) adminclient.ResetTarget {
	target, err := adminclient.ParseResetTarget(text, time.Now())
	f.must(err)
	return target
}

func places(list []records.Excerpt) (names []string) {
	for _, e := range list {
		names = append(names, strings.TrimSpace(fmt.Sprintf("%d.%d %s", e.Partition, e.Offset, e.Kind)))
	}
	return names
}

// walk pages through the whole scope, with a new reader for each page and the cursor in its written form.
func (f fixture) walk(scope records.Scope, dir records.Direction, size int, limits records.Limits) (all []string) {
	f.Helper()
	var at records.Cursor
	for range 1000 {
		page, err := f.open(scope, limits).Page(f.Context(), at, dir, size)
		f.must(err)
		at = page.Newer
		if dir == records.Forward {
			all = append(all, places(page.Records)...)
		} else {
			all, at = append(places(page.Records), all...), page.Older
		}
		if at == nil {
			return all
		}
		at, err = records.ParseCursor(at.String())
		f.must(err)
	}
	f.Fatal("paging does not end")
	return nil
}

func testPaging(f fixture) {
	for _, codec := range []kgo.CompressionCodec{kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression()} {
		f.write(f.connect(kgo.ProducerBatchCompression(codec)), 0, 30, func(i int) int { return i * 7 % 11 })
	}
	f.write(f.client, 2, 40, func(i int) int { return i / 4 })
	for _, dir := range []records.Direction{records.Forward, records.Backward} {
		next := map[int]int{}
		for _, name := range f.walk(records.Scope{}, dir, 17, ample) {
			var partition, offset int
			fmt.Sscanf(name, "%d.%d", &partition, &offset)
			f.equal("the next offset", offset, next[partition])
			next[partition]++
		}
		f.equal("records by partition", next, map[int]int{0: 150, 2: 40})
	}
	for from, want := range map[string][]string{
		"earliest": {"2.0", "2.1"}, "7": {"2.7", "2.8"}, "-1": {"2.39"}, "+2": {"2.2", "2.3"}, "99": nil,
		"2001-09-09T01:46:42Z": {"2.8", "2.9"}, "2030-01-01": nil,
	} {
		r := f.open(records.Scope{First: 2, Count: 1}, ample)
		page, err := r.Page(f.Context(), r.Locate(f.Context(), f.target(from)), records.Forward, 2)
		f.must(err)
		f.equal("from "+from, places(page.Records), want)
	}
}

func (f fixture) transact(client *kgo.Client, count int, end kgo.TransactionEndTry) {
	f.must(client.BeginTransaction())
	f.write(client, 0, count, inOrder)
	f.must(client.EndTransaction(f.Context(), end))
}

// awaitEnd waits for markers, which are written after a transaction has ended.
func (f fixture) awaitEnd(offset int64) {
	for f.open(records.Scope{}, ample).Partitions[0].End < offset {
		f.must(f.Context().Err())
	}
}

func testTransactions(f fixture) {
	till := f.connect(kgo.TransactionalID(f.topic))
	f.transact(till, 2, kgo.TryAbort)
	f.transact(till, 1, kgo.TryCommit)
	f.must(till.BeginTransaction())
	f.write(till, 0, 1, inOrder)
	f.write(f.client, 0, 1, inOrder)
	for _, size := range []int{1, 50} {
		for _, dir := range []records.Direction{records.Forward, records.Backward} {
			f.equal("everything", f.walk(records.Scope{}, dir, size, ample), []string{"0.0 aborted", "0.1 aborted", "0.2 abort marker", "0.3 committed", "0.4 commit marker", "0.5 pending", "0.6"})
			f.equal("committed records", f.walk(records.Scope{Committed: true}, dir, size, ample), []string{"0.3 committed"})
		}
	}
	f.equal("the note", f.open(records.Scope{}, ample).OpenTransactions(), "a transaction is open in partition 0: consumers with read_committed wait at offset 5")
}

func testVacantOffsets(f fixture) {
	f.write(f.client, 0, 3, inOrder)
	f.transact(f.connect(kgo.TransactionalID(f.topic)), 5000, kgo.TryAbort)
	f.awaitEnd(5004)
	f.write(f.client, 0, 1, inOrder)
	page, err := f.open(records.Scope{Committed: true}, ample).Page(f.Context(), nil, records.Backward, 3)
	f.must(err)
	f.equal("the page", places(page.Records), []string{"0.1", "0.2", "0.5004"})
	f.equal("vacant offsets", page.Vacant, int64(5001))
	f.equal("the older edge", page.Older, records.Cursor{1, 0, 0})
}

func testLargeBatches(f fixture) {
	producer := f.connect(kgo.ProducerBatchCompression(kgo.ZstdCompression()))
	for _, size := range []int{1, 3 << 20, records.MaxBatchBytes + 1, 1} {
		f.must(producer.ProduceSync(f.Context(), &kgo.Record{Value: make([]byte, size)}).FirstErr())
	}
	r := f.open(records.Scope{}, ample)
	page, err := r.Page(f.Context(), nil, records.Forward, 50)
	f.must(err)
	f.equal("the page", places(page.Records), []string{"0.0", "0.1", "0.3"})
	if v := page.Records[1].Value; !v.Cut() || v.Size != 3<<20 || cap(v.Bytes) > 1000 {
		f.Errorf("the excerpt holds %d of %d bytes", cap(v.Bytes), v.Size)
	}
	f.equal("notes", r.Notes(), []string{"offset 2 of partition 0 is left out: the batch decompresses to more than 32 MiB; read it with quorate consume"})

	page, err = f.open(records.Scope{}, records.Limits{Bytes: 1 << 20, Time: time.Hour}).Page(f.Context(), nil, records.Forward, 50)
	f.must(err)
	f.equal("a page with a small budget", []any{places(page.Records), page.Limit, page.Newer}, []any{[]string{"0.0", "0.1"}, &records.LimitError{Limit: "1 MiB"}, records.Cursor{2, 0, 0}})
}

func testDeletedStart(f fixture) {
	f.write(f.client, 0, 10, inOrder)
	before := f.open(records.Scope{}, ample)
	var start kadm.Offsets
	start.AddOffset(f.topic, 0, 8, -1)
	_, err := kadm.NewClient(f.client).DeleteRecords(f.Context(), start)
	f.must(err)
	page, err := before.Page(f.Context(), nil, records.Forward, 50)
	f.must(err)
	f.equal("the page", places(page.Records), []string{"0.8", "0.9"})
	f.equal("notes", before.Notes(), []string{"offsets 0 to 7 of partition 0 are left out: the start of the log was deleted meanwhile"})
	f.equal("backward", f.walk(records.Scope{}, records.Backward, 1, ample), []string{"0.8", "0.9"})
	for offset, want := range map[int64]string{7: "offset 7 has been deleted; partition 0 starts at offset 8", 10: "partition 0 has no offset 10 yet; its next record gets offset 10"} {
		if err := f.open(records.Scope{}, ample).Get(f.Context(), offset, nil); !errors.Is(err, records.ErrAbsent) || err.Error() != want {
			f.Errorf("got %v, want %s", err, want)
		}
	}
}

func testScan(f fixture) {
	for range 4 {
		f.write(f.client, 0, 3, inOrder)
		f.write(f.client, 2, 2, inOrder)
	}
	for name, c := range map[string]struct {
		bytes int64
		most  int
	}{"the visitor stops": {1 << 20, 4}, "the budget stops": {1, 100}} {
		of, runs := records.Range{From: f.target("5"), Until: new(f.target("8"))}, 0
		var seen []string
		for complete := false; !complete && runs < 20; runs++ {
			scan, left := f.open(records.Scope{}, records.Limits{Bytes: c.bytes, Time: time.Hour, Pace: new(records.Pace)}).Scan(f.Context(), of), c.most
			var err error
			complete, err = scan.Run(f.Context(), func(r *records.Record) bool {
				seen, left = append(seen, fmt.Sprintf("%d.%d", r.Partition, r.Offset)), left-1
				return left > 0
			})
			if _, limited := errors.AsType[*records.LimitError](err); !limited {
				f.must(err)
			}
			f.equal(name+": progress", []int64{scan.Done, scan.Total}, []int64{int64(len(seen)), 7})
			of.Resume, err = records.ParsePlace(scan.Next.String())
			f.must(err)
		}
		f.equal(name, seen, []string{"0.5", "0.6", "0.7", "0.8", "2.5", "2.6", "2.7"})
		if runs < 2 {
			f.Errorf("%s: one run was enough", name)
		}
	}
	ctx, cancel := context.WithCancel(f.Context())
	defer cancel()
	if _, err := f.open(records.Scope{}, ample).Scan(ctx, records.Range{}).Run(ctx, func(*records.Record) bool { cancel(); return true }); !errors.Is(err, context.Canceled) {
		f.Errorf("a cancelled scan returned %v", err)
	}
}

func testTail(f fixture) {
	f.write(f.client, 0, 2, inOrder)
	tail := f.open(records.Scope{}, ample).Tail()
	poll := func(want []string, gaps ...records.Gap) {
		f.Helper()
		a, err := tail.Poll(f.Context(), 0, 4)
		f.must(err)
		f.equal("arrivals", []any{places(a.Records), a.Gaps}, []any{want, gaps})
	}
	poll(nil)
	f.write(f.client, 0, 2, func(i int) int { return 9 - i })
	f.write(f.client, 1, 1, inOrder)
	poll([]string{"1.0", "0.2", "0.3"})
	f.write(f.client, 2, 100, inOrder)
	poll([]string{"2.96", "2.97", "2.98", "2.99"}, records.Gap{Partition: 2, To: 96, Cause: records.TooMany})
	poll(nil)
	_, err := kadm.NewClient(f.client).UpdatePartitions(f.Context(), 4, f.topic)
	f.must(err)
	f.client.PurgeTopicsFromClient(f.topic)
	f.write(f.client, 3, 2, inOrder)
	poll([]string{"3.0", "3.1"})

	stopped := tail.Cursor()
	f.write(f.client, 3, 3, inOrder)
	_, err = kadm.NewClient(f.client).DeleteRecords(f.Context(), kadm.Offsets{f.topic: {3: {Topic: f.topic, Partition: 3, At: 4}}})
	f.must(err)
	tail = f.open(records.Scope{}, ample).TailFrom(stopped)
	poll([]string{"3.4"}, records.Gap{Partition: 3, From: 2, To: 4, Cause: records.Deleted})
	_, err = kadm.NewClient(f.client).DeleteTopic(f.Context(), f.topic)
	f.must(err)
	if _, err := tail.Poll(f.Context(), 0, 4); !errors.Is(err, kerr.UnknownTopicOrPartition) {
		f.Errorf("the tail of a deleted topic returned %v", err)
	}
}

func testProduce(f fixture) {
	for _, d := range []records.Draft{{Partition: 1, Key: []byte{}}, {Partition: 1, Value: []byte{}}, {Partition: records.AnyPartition, Key: []byte("21"), Value: []byte("\r\n\xff")}} {
		at, err := records.Produce(f.Context(), f.client, f.topic, d, time.Now())
		f.must(err)
		if d.Partition == records.AnyPartition {
			f.equal("the partition of the key", at.Partition, int32(-973932308&0x7fffffff%3)) // Kafka's murmur2 of "21"
		}
		f.must(f.open(records.Scope{First: at.Partition, Count: 1}, ample).Get(f.Context(), at.Offset, func(r *records.Record) {
			f.equal("key and value", [][]byte{r.Key, r.Value}, [][]byte{d.Key, d.Value})
		}))
	}
	if _, err := records.Produce(f.Context(), f.client, f.topic, records.Draft{Value: bytes.Repeat([]byte("x"), 2<<20)}, time.Now()); !errors.Is(err, kerr.MessageTooLarge) {
		f.Errorf("a large record returned %v", err)
	}
}

func testAbsent(f fixture) {
	_, readErr := records.Open(f.Context(), f.client, records.NewDecoder(), records.NewBudget(ample), records.Scope{Topic: "mistyped"})
	_, writeErr := records.Produce(f.Context(), f.client, "mistyped", records.Draft{}, time.Now())
	topics, err := kadm.NewClient(f.client).ListTopics(f.Context())
	f.must(err)
	if !errors.Is(readErr, kerr.UnknownTopicOrPartition) || !errors.Is(writeErr, kerr.UnknownTopicOrPartition) || slices.Contains(topics.Names(), "mistyped") {
		f.Errorf("got %v, %v and the topics %v", readErr, writeErr, topics.Names())
	}
	f.equal("an empty topic", f.walk(records.Scope{}, records.Backward, 5, ample), []string(nil))
}

// The metadata still names a leader that does not accept connections.
func testUnreachable(f fixture) {
	f.write(f.client, 0, 1, inOrder)
	var dials atomic.Int32
	f.client = f.connect(kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		if dials.Add(1) > 1 { // the first is for the metadata
			return nil, errors.New("refused")
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	}))
	r := f.open(records.Scope{}, ample)
	page, err := r.Page(f.Context(), records.Cursor{1}, records.Backward, 5)
	f.must(err)
	f.equal("the page", page, records.Page{})
	f.equal("notes", r.Notes(), []string{"partitions 0, 1, 2 are left out: the leader, broker 1, does not answer"})
}

// A read waits for its quota, and does not take the empty answers for a failure.
func testQuota(f fixture) {
	producer := f.connect(kgo.ProducerBatchCompression(kgo.NoCompression()))
	for range 3 {
		f.must(producer.ProduceSync(f.Context(), &kgo.Record{Value: make([]byte, 900_000)}).FirstErr())
	}
	_, err := kadm.NewClient(f.client).AlterClientQuotas(f.Context(), []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "client-id", Name: new("slow")}}, Ops: []kadm.AlterClientQuotaOp{{Key: "consumer_byte_rate", Value: 100}},
	}})
	f.must(err)
	f.client = f.connect(kgo.ClientID("slow"))
	r := f.open(records.Scope{}, records.Limits{Bytes: 1 << 30, Time: 1500 * time.Millisecond})
	page, err := r.Page(f.Context(), nil, records.Forward, 5)
	f.must(err)
	if len(page.Records) > 1 || page.Limit == nil || page.Newer == nil || r.Notes() != nil {
		f.Errorf("got %d records, the limit %v, the edge %v and the notes %q", len(page.Records), page.Limit, page.Newer, r.Notes())
	}
}

// A few bytes may decode to a great many, so the budget must end a read within a batch.
func testDecoding(f fixture) {
	mock := new(schemastest.Registry)
	server := httptest.NewServer(mock)
	defer server.Close()
	registry, err := schemas.NewRegistry(schemas.Config{URL: server.URL})
	f.must(err)
	value := append(binary.AppendVarint(mock.Add("nulls", schemastest.Schema{Text: `{"type":"array","items":"null"}`}), 250_000), 0)
	producer := f.connect(kgo.ManualFlushing())
	for range 20 {
		producer.Produce(f.Context(), kgo.SliceRecord(value), nil)
	}
	f.must(producer.Flush(f.Context()))

	reader := f.open(records.Scope{}, records.Limits{Bytes: 3 << 20, Time: time.Hour})
	reader.DecodeWith(schemas.NewDecoder(registry, schemas.Formats{Value: schemas.Auto}, 0))
	scan := reader.Scan(f.Context(), records.Range{})
	var sizes []int
	_, err = scan.Run(f.Context(), func(rec *records.Record) bool {
		sizes = append(sizes, len(rec.Decoded.Value.Text))
		return true
	})
	_, limited := errors.AsType[*records.LimitError](err)
	f.equal("limited, sizes and where to resume", []any{limited, sizes, scan.Next}, []any{true, []int{1_250_001, 1_250_001, 1_250_001}, records.Place{Offset: 3}})
}
