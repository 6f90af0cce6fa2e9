package broker_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/consensus/consensustest"
	"github.com/quorate/quorate/core/broker"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/protocol/record"
	"github.com/quorate/quorate/test/must"
)

// TestReadCommittedOnTheWire writes transactions into a log as a coordinator and
// producers would, and has clients read it.
func TestReadCommittedOnTheWire(t *testing.T) {
	fake := consensustest.NewFake()
	fake.Elect(1)
	cfg := testConfig(t, int32(fake.ID()))
	cfg.Txn.SweepInterval = time.Hour // no coordinator knows these transactions
	broker, addr := runBrokerItself(t, cfg, fake)
	b := &testBroker{addr: addr, log: fake}
	ctx := within(t, 60*time.Second)
	created, err := kadm.NewClient(b.client(t)).CreateTopic(ctx, 1, 1, map[string]*string{"internal.segment.bytes": new("4096")}, "orders")
	must.NoError(t, err)
	p, err := broker.Replicas().Partition(metadata.UUID(created.ID), 0)
	must.NoError(t, err)
	appendAll := func(batches ...record.Batch) {
		t.Helper()
		for _, batch := range batches {
			a, err := p.Append(batch, replica.AcksAll, replica.AppendOptions{Internal: true})
			must.NoError(t, err)
			must.NoError(t, p.AwaitAcks(ctx, a, replica.AcksAll))
		}
	}
	sequence := map[int64]int32{}
	data := func(id int64, value string) record.Batch {
		b := record.NewBuilder()
		b.SetProducer(id, 0, sequence[id])
		b.SetTransactional()
		b.Add(1000, nil, []byte(value))
		b.Add(1000, nil, []byte(value+"+"))
		sequence[id] += 2
		return record.Batch(b.Bytes())
	}
	var want []string
	for i := range 60 { // three producers, whose transactions overlap; every fourth aborts
		id := int64(i % 3)
		first, second := fmt.Sprintf("%d/%d", id, i), fmt.Sprintf("%d/%d/second", id, i)
		appendAll(data(id, first))
		if i >= 2 {
			earlier := int64((i - 2) % 3)
			kind := record.Commit
			if (i-2)%4 == 0 {
				kind = record.Abort
			} else {
				want = append(want, fmt.Sprintf("%d/%d", earlier, i-2), fmt.Sprintf("%d/%d+", earlier, i-2),
					fmt.Sprintf("%d/%d/second", earlier, i-2), fmt.Sprintf("%d/%d/second+", earlier, i-2))
			}
			appendAll(data(id, second), record.NewMarker(record.Marker{Type: kind}, earlier, 0, 1000))
		} else {
			appendAll(data(id, second))
		}
	}
	// The last two transactions are open, so reading ends at the first record of the earlier one.
	offsets := func(isolation int8) int64 {
		t.Helper()
		req := kmsg.NewPtrListOffsetsRequest()
		req.Version, req.ReplicaID, req.IsolationLevel = 5, -1, isolation
		topic := kmsg.NewListOffsetsRequestTopic()
		topic.Topic = "orders"
		part := kmsg.NewListOffsetsRequestTopicPartition()
		part.Timestamp = -1
		topic.Partitions = append(topic.Partitions, part)
		req.Topics = append(req.Topics, topic)
		return raw(t, b.addr, req).(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0].Offset
	}
	stable, end := offsets(1), offsets(0)
	if state := p.State(); end != state.HighWatermark || stable >= end {
		t.Errorf("latest offset %d, committed %d; the high watermark is %d", end, stable, state.HighWatermark)
	}
	got := consumeUpTo(ctx, t, b, stable, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("committed records: got %d, want %d:\n%v\n%v", len(got), len(want), got, want)
	}
	if got := consumeUpTo(ctx, t, b, end); len(got) != 60*4 {
		t.Errorf("uncommitted records: got %d, want %d", len(got), 60*4)
	}
}

// consumeUpTo reads the values of the records before an offset, skipping markers.
func consumeUpTo(ctx context.Context, t *testing.T, b *testBroker, end int64, opts ...kgo.Opt) (values []string) {
	t.Helper()
	consumer := b.client(t, append(opts, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"orders": {0: kgo.NewOffset().AtStart()}}),
		kgo.KeepControlRecords(), kgo.FetchMaxPartitionBytes(700))...)
	for at := int64(0); at < end-1; {
		fetches := consumer.PollFetches(ctx)
		must.NoError(t, fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) {
			if r.Offset >= end {
				t.Errorf("offset %d is beyond the end %d", r.Offset, end)
			}
			at = r.Offset
			if !r.Attrs.IsControl() {
				values = append(values, string(r.Value))
			}
		})
	}
	return values
}

// runBrokerItself is like runBroker, but also returns the broker.
func runBrokerItself(t *testing.T, cfg broker.Config, fake *consensustest.Fake) (*broker.Broker, string) {
	t.Helper()
	var running *broker.Broker
	addr := runBrokerWith(t, cfg, fake, func(b *broker.Broker) { running = b })
	return running, addr
}
