package broker_test

import (
	"bytes"
	"net"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/broker"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/record"
	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/slow"
)

// TestProduceReturnsAppendTime checks that the response carries a broker-assigned timestamp,
// including for a retried batch.
func TestProduceReturnsAppendTime(t *testing.T) {
	b := startBroker(t, nil)
	ctx := within(t, 30*time.Second)
	client := b.client(t, kgo.ConsumeTopics("broker"))
	adm := kadm.NewClient(client)
	_, err := adm.CreateTopic(ctx, 1, 1, map[string]*string{"message.timestamp.type": new("LogAppendTime")}, "broker")
	must.NoError(t, err)
	_, err = adm.CreateTopic(ctx, 1, 1, nil, "producer")
	must.NoError(t, err)
	records := func() []byte {
		builder := record.NewBuilder()
		builder.SetProducer(77, 0, 0)
		builder.Add(1234, nil, []byte("x"))
		return builder.Bytes()
	}
	told := func(topic string) int64 {
		resp := raw(t, b.addr, produce(topic, 0, -1, records())).(*kmsg.ProduceResponse)
		p := resp.Topics[0].Partitions[0]
		if p.ErrorCode != 0 || p.BaseOffset != 0 {
			t.Fatalf("%s: got %+v", topic, p)
		}
		return p.LogAppendTime
	}
	first, again := told("broker"), told("broker")
	fetches := client.PollFetches(ctx)
	must.NoError(t, fetches.Err())
	if want := fetches.Records()[0].Timestamp.UnixMilli(); first != want || again != want {
		t.Errorf("got append time %d, and %d on retry; want the record's %d", first, again, want)
	}
	if first, again := told("producer"), told("producer"); first != -1 || again != -1 {
		t.Errorf("got append times %d and %d with CreateTime, want -1", first, again)
	}
}

// manyPartitions returns a request for the given number of partitions, each with the same records.
func manyPartitions(topic string, partitions int, records []byte) *kmsg.ProduceRequest {
	req := produce(topic, 0, -1, records)
	req.Version = 9
	for i := 1; i < partitions; i++ {
		req.Topics[0].Partitions = append(req.Topics[0].Partitions, kmsg.ProduceRequestTopicPartition{Partition: int32(i), Records: records})
	}
	return req
}

// TestProduceWithoutRecords: a correct client never sends partitions without a batch. A client that
// does is throttled, whatever the partitions are.
func TestProduceWithoutRecords(t *testing.T) {
	b := startBroker(t, nil)
	for _, tt := range []struct {
		records []byte
		waits   bool
	}{{batch("x"), false}, {nil, true}, {make([]byte, record.HeaderSize-1), true}} {
		resp := raw(t, b.addr, produce("missing", 0, -1, tt.records)).(*kmsg.ProduceResponse)
		if code := resp.Topics[0].Partitions[0].ErrorCode; code != int16(protocol.UnknownTopicOrPartition) {
			t.Errorf("got %s, want UNKNOWN_TOPIC_OR_PARTITION", protocol.ErrorCode(code))
		}
		if waits := resp.ThrottleMillis > 0; waits != tt.waits {
			t.Errorf("throttled for %d ms after %d bytes of records", resp.ThrottleMillis, len(tt.records))
		}
	}
}

// TestProduceToTooManyMissing allows for a topic that was deleted, with all its partitions, before its records arrive.
// A client that names more missing partitions than that, and no existing one, is throttled.
func TestProduceToTooManyMissing(t *testing.T) {
	b := startBroker(t, nil)
	for _, tt := range []struct {
		partitions int
		waits      bool
	}{{1000, false}, {1001, true}} {
		resp := raw(t, b.addr, manyPartitions("missing", tt.partitions, batch("x"))).(*kmsg.ProduceResponse)
		if waits := resp.ThrottleMillis > 0; waits != tt.waits {
			t.Errorf("throttled for %d ms after %d partitions", resp.ThrottleMillis, tt.partitions)
		}
	}
}

// TestProduceToTooManyAppendsNothing checks that a request with too many partitions is rejected before the first
// append. Otherwise a retry would duplicate records.
func TestProduceToTooManyAppendsNothing(t *testing.T) {
	b := startBroker(t, nil)
	admin := kadm.NewClient(b.client(t))
	_, err := admin.CreateTopics(within(t, time.Minute), 1, 1, nil, "orders")
	must.NoError(t, err)
	conn, err := net.Dial("tcp", b.addr)
	must.NoError(t, err)
	defer conn.Close()
	req := manyPartitions("orders", 300_000, nil)
	req.Topics[0].Partitions[0].Records = batch("x")
	_, err = conn.Write(frameOf(req)) // may fail: the broker need not read all of it
	if answer, readErr := protocol.ReadResponseFrame(conn, 64<<20); readErr == nil {
		t.Fatalf("got a response of %d bytes (write error: %v), want a closed connection", len(answer), err)
	}
	ends, err := admin.ListEndOffsets(within(t, time.Minute), "orders")
	must.NoError(t, err)
	if end, _ := ends.Lookup("orders", 0); end.Offset != 0 {
		t.Errorf("%d records were appended", end.Offset)
	}
}

// TestManyPartitionsUseLittleMemory sends requests for partitions that do not exist, all at once, with
// records that are never read. Their memory stays within the budget, whatever the response is.
//
//test:omit race
func TestManyPartitionsUseLittleMemory(t *testing.T) {
	slow.Test(t)
	const connections, partitions = 20, 40_000
	b := startBroker(t, nil)
	_, err := kadm.NewClient(b.client(t)).CreateTopics(within(t, time.Minute), 1, 1, nil, "orders")
	must.NoError(t, err)
	for _, topic := range []string{"missing", "orders"} {
		frame := frameOf(manyPartitions(topic, partitions, make([]byte, record.HeaderSize)))
		runtime.GC()
		before, most := heap(), 0
		var sampled, wg sync.WaitGroup
		stop := make(chan struct{})
		sampled.Go(func() {
			for {
				most = max(most, heap())
				select {
				case <-stop:
					return
				case <-time.After(5 * time.Millisecond):
				}
			}
		})
		for range connections {
			conn, err := net.Dial("tcp", b.addr)
			must.NoError(t, err)
			defer conn.Close()
			wg.Go(func() {
				if _, err := bytes.NewReader(frame).WriteTo(conn); err != nil {
					t.Error(err)
				}
				answer, err := protocol.ReadResponseFrame(conn, 64<<20)
				if err != nil || len(answer) < partitions*30 {
					t.Errorf("an answer of %d bytes: %v", len(answer), err)
				}
			})
		}
		wg.Wait()
		close(stop)
		sampled.Wait()
		t.Logf("%s: the heap grew from %d to %d MiB", topic, before, most)
		if budget := int(broker.DefaultConfig().Server.RequestMemory >> 20); most-before > budget {
			t.Errorf("%s: the heap grew by %d MiB, the budget is %d", topic, most-before, budget)
		}
	}
}

// The leader stores records in the topic's codec; clients too old for that codec get an error.
func TestCompressionTypeOnTheWire(t *testing.T) {
	b := startBroker(t, nil)
	_, err := kadm.NewClient(b.client(t)).CreateTopic(within(t, 30*time.Second), 1, 1, map[string]*string{"compression.type": new("zstd")}, "packed")
	must.NoError(t, err)
	resp := raw(t, b.addr, produce("packed", 0, 1, batch("one", "two"))).(*kmsg.ProduceResponse)
	if code := resp.Topics[0].Partitions[0].ErrorCode; code != 0 {
		t.Fatal(protocol.ErrorCode(code))
	}
	for version, want := range map[int16]protocol.ErrorCode{9: protocol.UnsupportedCompressionType, 10: protocol.None, 11: protocol.None} {
		req := kmsg.NewPtrFetchRequest()
		req.Version, req.ReplicaID, req.MaxBytes, req.SessionEpoch = version, -1, 1<<20, -1
		req.Topics = []kmsg.FetchRequestTopic{{Topic: "packed", Partitions: []kmsg.FetchRequestTopicPartition{{PartitionMaxBytes: 1 << 20, CurrentLeaderEpoch: -1}}}}
		p := raw(t, b.addr, req).(*kmsg.FetchResponse).Topics[0].Partitions[0]
		if protocol.ErrorCode(p.ErrorCode) != want {
			t.Errorf("v%d: %s, want %s", version, protocol.ErrorCode(p.ErrorCode), want)
		}
		if want == protocol.None && (len(p.RecordBatches) == 0 || record.Batch(p.RecordBatches).Codec() != record.Zstd) {
			t.Errorf("v%d: got %d bytes, want a zstd batch", version, len(p.RecordBatches))
		}
	}
}
