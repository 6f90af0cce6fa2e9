package broker_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/consensus/consensustest"
	"github.com/quorate/quorate/core/coordinator/group"
	"github.com/quorate/quorate/test/must"
)

// Transactions copy records to a compacted topic and commit their offsets. Both that topic and
// __consumer_offsets shrink to a few batches, from which a new coordinator and a consumer get the right state.
func TestCompactionUnderTransactions(t *testing.T) {
	const transactions, segmentBytes = 60, 1000
	fake := consensustest.NewFake()
	fake.Elect(1)
	cfg := testConfig(t, int32(fake.ID()))
	cfg.API.OffsetsPartitions, cfg.Replica.CleanerBackoff = 1, 10*time.Millisecond
	ctx := within(t, time.Minute)
	settings := map[string]*string{
		"cleanup.policy": new("compact"), "segment.bytes": new(fmt.Sprint(segmentBytes)),
		"delete.retention.ms": new("0"), "min.cleanable.dirty.ratio": new("0"),
	}
	t.Run("write", func(t *testing.T) {
		b := &testBroker{addr: runBroker(t, cfg, fake)}
		admin := kadm.NewClient(b.client(t))
		for _, topic := range []string{"state", group.OffsetsTopic} {
			_, err := admin.CreateTopic(ctx, 1, 1, settings, topic)
			must.NoError(t, err)
		}
		producer := b.client(t, kgo.TransactionalID("tx"), kgo.DefaultProduceTopic("state"))
		for i := range int64(transactions) {
			must.NoError(t, producer.BeginTransaction())
			must.NoError(t, producer.ProduceSync(ctx, &kgo.Record{Key: []byte("key"), Value: fmt.Append(nil, i)}).FirstErr())
			commitInTransaction(ctx, t, producer, i)
			must.NoError(t, producer.EndTransaction(ctx, i < transactions/2 && i%2 == 1)) // the last half is aborted
		}
		_, _, err := b.client(t, kgo.TransactionalID("tx")).ProducerID(ctx) // waits for the last markers
		must.NoError(t, err)
		tick := time.NewTicker(cfg.Replica.CleanerBackoff)
		defer tick.Stop()
		for largest := int64(1 << 62); largest > 2*segmentBytes; <-tick.C {
			dirs, err := admin.DescribeBrokerLogDirs(ctx, cfg.BrokerID, kadm.TopicsSet{"state": {0: {}}, group.OffsetsTopic: {0: {}}})
			if err != nil {
				t.Fatalf("a partition still has %d bytes: %v", largest, err)
			}
			largest = 0
			dirs.EachPartition(func(p kadm.DescribedLogDirPartition) { largest = max(largest, p.Size) })
		}
	})
	fake.Elect(2)
	b := &testBroker{addr: runBroker(t, cfg, fake)}
	const last = transactions/2 - 1
	offsets, err := kadm.NewClient(b.client(t)).FetchOffsets(kadm.RequireStable(ctx), "copiers")
	if o, _ := offsets.Lookup("state", 0); err != nil || o.Err != nil || o.At != last {
		t.Errorf("after a restart, the committed offset is %+v, %v; want %d", o, err, last)
	}
	must.NoError(t, b.client(t).ProduceSync(ctx, &kgo.Record{Topic: "state", Key: []byte("end"), Value: []byte("end")}).FirstErr())
	if got := consumeCommitted(ctx, t, b, "state", 2); fmt.Sprint(got) != fmt.Sprintf("[%d end]", last) {
		t.Errorf("a consumer gets %v, want %d and end", got, last)
	}
}

// commitInTransaction adds an offset of the group "copiers" to the producer's transaction.
func commitInTransaction(ctx context.Context, t *testing.T, producer *kgo.Client, offset int64) {
	t.Helper()
	req := kmsg.NewPtrTxnOffsetCommitRequest()
	var err error
	req.TransactionalID, req.Group = "tx", "copiers"
	req.ProducerID, req.ProducerEpoch, err = producer.ProducerID(ctx)
	must.NoError(t, err)
	topics, err := kadm.NewClient(producer).ListTopics(ctx, "state")
	must.NoError(t, err)
	req.Topics = []kmsg.TxnOffsetCommitRequestTopic{{TopicID: topics["state"].ID, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: offset}}}}
	resp, err := req.RequestWith(ctx, producer)
	must.NoError(t, err)
	if code := resp.Topics[0].Partitions[0].ErrorCode; code != 0 {
		t.Fatalf("commit offset %d: error code %d", offset, code)
	}
}
