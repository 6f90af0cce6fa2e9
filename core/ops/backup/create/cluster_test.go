package create

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/ops/backup/clusterclient"
	"github.com/quorate/quorate/core/ops/backup/repository"
	"github.com/quorate/quorate/core/storage/objectstore"
	"github.com/quorate/quorate/protocol/adminrpc"
	"github.com/quorate/quorate/protocol/adminrpc/backups"
	"github.com/quorate/quorate/protocol/record"
	"github.com/quorate/quorate/test/must"
)

const producer = 7

var ordersID = metadata.UUID{1}

// fakeCluster is one broker and its backup. The topic "orders" has one partition, and the group "billing" is at offset 1.
type fakeCluster struct {
	t     *testing.T
	store objectstore.Memory
	opts  Options

	mu         sync.Mutex
	img        *metadata.Image
	log        []record.Batch
	start, end int64
	epoch      int32
	openAt     int64 // the first offset of the producer's open transaction, or -1
	directory  backups.Directory
	compaction backups.Compaction
	// hooks run before the request or call with their name. A result other than 0 is the error code of a call or a fetch.
	hooks map[string]func() int16
}

// withCluster runs a subtest on a fake clock. The partition has one record at each of the offsets 0 to 3.
func withCluster(t *testing.T, name string, f func(*testing.T, *fakeCluster)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			c := &fakeCluster{t: t, img: metadata.Empty(), openAt: -1, hooks: map[string]func() int16{}}
			c.apply(metadata.ClusterRecord{ID: "here"}, metadata.FeatureLevelRecord{Level: metadata.LatestFeatureLevel}, metadata.RegisterBrokerRecord{ID: 1, Epoch: 1})
			for i, name := range []string{"orders", settings.OffsetsTopic, settings.TransactionsTopic} {
				c.addTopic(name, metadata.UUID{byte(i + 1)}, 0)
			}
			c.write("abcd")
			f(t, c)
		})
	})
}

func (c *fakeCluster) apply(records ...metadata.Record) {
	d := metadata.NewDelta(c.img)
	if err := d.ReplayAll(records); err != nil {
		c.t.Error(err)
	}
	c.img = d.Snapshot()
}

func (c *fakeCluster) addTopic(name string, id metadata.UUID, birth int64) {
	c.apply(metadata.TopicRecord{Name: name, ID: id}, metadata.PartitionRecord{TopicID: id, Replicas: []int32{1}, ISR: []int32{1}, Leader: 1, Birth: birth})
}

func (c *fakeCluster) set(name, value string) {
	c.apply(metadata.ConfigRecord{Resource: metadata.ResourceOf(metadata.TopicResource, "orders"), Name: name, Value: &value})
}

// batchOf returns a batch with one record for each letter.
func batchOf(offset int64, letters string) record.Batch {
	builder := record.NewBuilder()
	for _, letter := range []byte(letters) {
		builder.Add(1000, nil, []byte{letter})
	}
	b := record.Batch(builder.Bytes())
	b.SetBaseOffset(offset)
	return b
}

func lettersOf(t *testing.T, batches []byte) string {
	var letters []byte
	for b, err := range record.Split(batches) {
		must.NoError(t, err)
		for r, err := range b.Records(record.DefaultDecompressLimits()) {
			must.NoError(t, err)
			letters = append(letters, r.Value...)
		}
	}
	return string(letters)
}

// write appends one batch for each letter. An underscore is an offset that compaction has emptied.
func (c *fakeCluster) write(letters string) {
	for _, letter := range letters {
		if letter != '_' {
			b := batchOf(c.end, string(letter))
			b.SetLeaderEpoch(c.epoch)
			c.log = append(c.log, b)
		}
		c.end++
	}
}

// rewrite replaces the log from an offset on.
func (c *fakeCluster) rewrite(from int64, letters string) {
	c.log, c.end = slices.DeleteFunc(c.log, func(b record.Batch) bool { return b.BaseOffset() >= from }), from
	c.write(letters)
}

// once runs f before the next request or call with a name.
func (c *fakeCluster) once(name string, f func()) {
	c.hooks[name] = func() int16 {
		delete(c.hooks, name)
		f()
		return 0
	}
}

func (c *fakeCluster) location() *repository.Location {
	at, err := repository.Open(c.t.Context(), &c.store)
	must.NoError(c.t, err)
	return at
}

func (c *fakeCluster) run() (Result, error) {
	return Run(c.t.Context(), &clusterclient.Cluster{Conn: c, Patience: 20 * time.Second, LongPatience: time.Minute, Meter: &clusterclient.Meter{}}, c.location(), c.opts)
}

func (c *fakeCluster) backUp() Result {
	c.t.Helper()
	result, err := c.run()
	must.NoError(c.t, err)
	return result
}

func (c *fakeCluster) newestPoint() *repository.Point {
	entries, err := c.location().Entries(c.t.Context())
	must.NoError(c.t, err)
	point, err := c.location().Load(c.t.Context(), entries[len(entries)-1])
	must.NoError(c.t, err)
	return point
}

// wantPoint compares the newest point's partition with "START-END [LETTERS OF EACH CHUNK]", followed by any "gap FIRST-LAST".
func (c *fakeCluster) wantPoint(want string) {
	c.t.Helper()
	at, point := c.location(), c.newestPoint()
	p := point.Topic("orders").Partitions[0]
	chunks, err := at.Present(c.t.Context(), p.Chain)
	must.NoError(c.t, err)
	letters, size := make([]string, len(chunks)), int64(0)
	for i, e := range chunks {
		size += e.Bytes
		must.NoError(c.t, at.Read(c.t.Context(), p.Folder, e, p.Start, p.End, func(batches []record.Batch, _ []byte) error {
			letters[i] += lettersOf(c.t, slices.Concat(batches...))
			return nil
		}))
	}
	got := fmt.Appendf(nil, "%d-%d %v", p.Start, p.End, letters)
	for _, g := range point.Gaps {
		got = fmt.Appendf(got, " gap %d-%d", g.First, g.Last)
	}
	if string(got) != want || p.Bytes != size {
		c.t.Errorf("the point has %s in %d bytes, want %s in %d", got, p.Bytes, want, size)
	}
}

func (c *fakeCluster) Close() {}

func (c *fakeCluster) Request(_ context.Context, broker int32, req kmsg.Request) (kmsg.Response, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if broker > 1 {
		return nil, kerr.BrokerNotAvailable
	}
	name, code := kmsg.NameForKey(req.Key()), int16(0)
	if call, ok := req.(*kmsg.DescribeLogDirsRequest); ok {
		name, _ = adminrpc.Requested(call)
	}
	if hook := c.hooks[name]; hook != nil {
		code = hook()
	}
	switch req := req.(type) {
	case *kmsg.DescribeLogDirsRequest: // holds and releases ignore the result
		if name == "" {
			return c.sizes(), nil
		}
		if result, is := map[string]any{string(backups.Inspect): c.directory, string(backups.DescribeCompaction): c.compaction}[name]; is {
			body, err := json.Marshal(result)
			return adminrpc.Response(code, body), err
		}
		var snapshot bytes.Buffer
		if err := c.img.WriteSnapshot(&snapshot); err != nil || code != 0 {
			return adminrpc.Response(code, nil), err
		}
		body, err := json.Marshal(backups.Cluster{Broker: 1, Snapshot: snapshot.Bytes()})
		return adminrpc.Response(0, body), err
	case *kmsg.MetadataRequest:
		return c.metadata(), nil
	case *kmsg.ListOffsetsRequest:
		return c.listOffsets(req), nil
	case *kmsg.FetchRequest:
		return c.fetch(req.Topics[0].Partitions[0], code), nil
	case *kmsg.OffsetForLeaderEpochRequest:
		return c.epochEnd(req.Topics[0].Partitions[0].LeaderEpoch), nil
	case *kmsg.DescribeProducersRequest:
		resp, active := &kmsg.DescribeProducersResponse{}, []kmsg.DescribeProducersResponseTopicPartitionActiveProducer{{ProducerID: producer, CurrentTxnStartOffset: c.openAt}}
		for _, t := range req.Topics {
			resp.Topics = append(resp.Topics, kmsg.DescribeProducersResponseTopic{Topic: t.Topic, Partitions: []kmsg.DescribeProducersResponseTopicPartition{{ActiveProducers: active}}})
		}
		return resp, nil
	case *kmsg.ListGroupsRequest:
		return &kmsg.ListGroupsResponse{Groups: []kmsg.ListGroupsResponseGroup{{Group: "billing", GroupState: "Empty"}}}, nil
	case *kmsg.OffsetFetchRequest:
		topics := []kmsg.OffsetFetchResponseGroupTopic{{Topic: "orders", Partitions: []kmsg.OffsetFetchResponseGroupTopicPartition{{Offset: 1}}}}
		return &kmsg.OffsetFetchResponse{Groups: []kmsg.OffsetFetchResponseGroup{{Group: "billing", Topics: topics}}}, nil
	}
	return nil, kerr.UnsupportedVersion
}

func (c *fakeCluster) metadata() kmsg.Response {
	resp := &kmsg.MetadataResponse{ClusterID: new("here"), Brokers: []kmsg.MetadataResponseBroker{{NodeID: 1}}}
	for t := range c.img.Topics() {
		resp.Topics = append(resp.Topics, kmsg.MetadataResponseTopic{Topic: &t.Name, TopicID: t.ID, Partitions: []kmsg.MetadataResponseTopicPartition{{Leader: 1, LeaderEpoch: c.epoch}}})
	}
	return resp
}

func (c *fakeCluster) sizes() kmsg.Response {
	orders := kmsg.DescribeLogDirsResponseDirTopic{Topic: "orders", Partitions: []kmsg.DescribeLogDirsResponseDirTopicPartition{{Size: int64(len(slices.Concat(c.log...)))}}}
	return &kmsg.DescribeLogDirsResponse{Dirs: []kmsg.DescribeLogDirsResponseDir{{Topics: []kmsg.DescribeLogDirsResponseDirTopic{orders}}}}
}

func (c *fakeCluster) stable() int64 {
	if c.openAt >= 0 {
		return c.openAt
	}
	return c.end
}

func (c *fakeCluster) listOffsets(req *kmsg.ListOffsetsRequest) kmsg.Response {
	resp := &kmsg.ListOffsetsResponse{}
	for _, t := range req.Topics {
		var offset int64
		switch {
		case t.Topic != "orders":
		case t.Partitions[0].Timestamp == -2:
			offset = c.start
		case req.IsolationLevel == 1:
			offset = c.stable()
		default:
			offset = c.end
		}
		resp.Topics = append(resp.Topics, kmsg.ListOffsetsResponseTopic{Topic: t.Topic, Partitions: []kmsg.ListOffsetsResponseTopicPartition{{Offset: offset}}})
	}
	return resp
}

// fetch returns at most one batch.
func (c *fakeCluster) fetch(want kmsg.FetchRequestTopicPartition, code int16) kmsg.Response {
	p := kmsg.FetchResponseTopicPartition{ErrorCode: code, LastStableOffset: c.stable()}
	switch i := slices.IndexFunc(c.log, func(b record.Batch) bool { return b.LastOffset() >= want.FetchOffset }); {
	case want.CurrentLeaderEpoch != c.epoch:
		p.ErrorCode = kerr.FencedLeaderEpoch.Code
	case want.FetchOffset < c.start:
		p.ErrorCode = kerr.OffsetOutOfRange.Code
	case i >= 0 && want.FetchOffset < c.stable():
		p.RecordBatches = slices.Clone(c.log[i])
	}
	return &kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{{Topic: "orders", Partitions: []kmsg.FetchResponseTopicPartition{p}}}}
}

// epochEnd knows only the epochs of retained records.
func (c *fakeCluster) epochEnd(epoch int32) kmsg.Response {
	p := kmsg.OffsetForLeaderEpochResponseTopicPartition{LeaderEpoch: -1, EndOffset: -1}
	for _, b := range c.log {
		if b.LeaderEpoch() <= epoch && b.LastOffset() >= c.start {
			p.LeaderEpoch, p.EndOffset = b.LeaderEpoch(), b.LastOffset()+1
		}
	}
	return &kmsg.OffsetForLeaderEpochResponse{Topics: []kmsg.OffsetForLeaderEpochResponseTopic{{Topic: "orders", Partitions: []kmsg.OffsetForLeaderEpochResponseTopicPartition{p}}}}
}

// wantError checks that err contains text, or is nil if text is empty.
func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if (err == nil) != (text == "") || !strings.Contains(fmt.Sprint(err), text) {
		t.Errorf("got the error %v, want %q", err, text)
	}
}

// wantLine checks that one of lines contains text, or that there are none if text is empty.
func wantLine(t *testing.T, lines []string, text string) {
	t.Helper()
	if (len(lines) == 0) != (text == "") || !strings.Contains(strings.Join(lines, "\n"), text) {
		t.Errorf("got %q, want %q", lines, text)
	}
}
