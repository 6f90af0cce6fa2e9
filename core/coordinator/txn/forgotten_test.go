package txn

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/protocol"
)

// openLogs stands in for partitions with open transactions.
type openLogs struct {
	mu   sync.Mutex
	open []replica.OpenTransaction
}

func (l *openLogs) OpenTransactions() []replica.OpenTransaction {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.open)
}

func (l *openLogs) Abort(_ context.Context, x replica.OpenTransaction) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.open = slices.DeleteFunc(l.open, func(open replica.OpenTransaction) bool { return open == x })
	return nil
}

// olderBroker does not know the call.
type olderBroker struct{}

func (olderBroker) Call(context.Context, int32, string, string, any, any) ([]byte, error) {
	return nil, protocol.Errorf(protocol.UnsupportedVersion, "unknown call")
}

// sweepFor runs a sweeper over one transaction, which is open in a partition of "orders".
func (b *broker) sweepFor(d time.Duration, producerID int64, partition int32) *Sweeper {
	s := NewSweeper(b.Coordinator, olderBroker{}, &openLogs{open: []replica.OpenTransaction{{Topic: "orders", Partition: partition, ProducerID: producerID}}})
	ctx, cancel := context.WithTimeout(b.t.Context(), d)
	defer cancel()
	if err := s.Run(ctx); err != nil {
		b.t.Errorf("Run: %v", err)
	}
	return s
}

func TestSweeper(t *testing.T) {
	const unknown = 7
	leadBy := func(b *broker, leader int32) {
		b.images.apply(b.t, metadata.RemoveTopicRecord{ID: metadata.UUID{9}}, metadata.TopicRecord{Name: StateTopic, ID: metadata.UUID{8}},
			metadata.PartitionRecord{TopicID: metadata.UUID{8}, Replicas: []int32{1}, ISR: []int32{1}, Leader: 1},
			metadata.PartitionRecord{TopicID: metadata.UUID{8}, Partition: 1, Replicas: []int32{2}, ISR: []int32{2}, Leader: leader})
	}
	for name, tt := range map[string]struct {
		prepare func(b *broker) (producerID int64)
		aborted bool
	}{
		"an unknown producer":   {func(*broker) int64 { return unknown }, true},
		"another partition":     {func(b *broker) int64 { return b.begin("till", true, 1).pid }, true},
		"an ongoing one":        {func(b *broker) int64 { return b.begin("till", true, 0).pid }, false},
		"one that was reloaded": {func(b *broker) int64 { defer b.failover(); return b.begin("till", false, 0).pid }, false},
		"an idle producer": {func(b *broker) int64 {
			c := b.client("till", true)
			c.init()
			return c.pid
		}, true},
		"a commit without its markers": {func(b *broker) int64 {
			b.markers.refuse(protocol.NotEnoughReplicas)
			c := b.begin("till", true, 0)
			c.end(true)
			return c.pid
		}, false},
		"no state topic": {func(b *broker) int64 {
			b.images.apply(b.t, metadata.RemoveTopicRecord{ID: metadata.UUID{9}})
			return unknown
		}, true},
		"a deposed coordinator":            {func(b *broker) int64 { b.topic.Depose(0); return unknown }, false},
		"a coordinator that cannot commit": {func(b *broker) int64 { b.log.Hold(); return unknown }, false},
		"a coordinator that is loading": {func(b *broker) int64 {
			b.log.Hold()
			go b.client("till", true).init()
			synctest.Wait()
			b.failover()
			return unknown
		}, false},
		"a shard without a leader":   {func(b *broker) int64 { leadBy(b, -1); return unknown }, false},
		"a shard on an older broker": {func(b *broker) int64 { leadBy(b, 2); return unknown }, false},
	} {
		t.Run(name, func(t *testing.T) {
			scenario(t, func(t *testing.T, b *broker) {
				s := b.sweepFor(30*time.Second, tt.prepare(b), 0)
				if got := s.Aborted(); (len(got) == 1) != tt.aborted {
					t.Errorf("aborted %+v, want an abort: %v", got, tt.aborted)
				}
				time.Sleep(reportFor)
				if got := s.Aborted(); len(got) > 0 {
					t.Errorf("still reports %+v", got)
				}
			})
		})
	}
}

// Every broker with a long transaction asks every few seconds.
func TestAClaimWritesNothing(t *testing.T) {
	scenario(t, func(t *testing.T, b *broker) {
		c := b.begin("till", true, 0)
		_, before := b.log.Bounds()
		b.sweepFor(30*time.Second, c.pid, 0)
		if _, after := b.log.Bounds(); after != before {
			t.Errorf("the log has grown from %d to %d", before, after)
		}
	})
}

func TestClaimsOfAnotherStateTopic(t *testing.T) {
	scenario(t, func(t *testing.T, b *broker) {
		_, err := b.Claims(t.Context(), Inquiry{StateTopic: metadata.UUID{8}, Shards: []int32{0}})
		want(t, "claims", protocol.CodeOf(err), protocol.NotCoordinator)
	})
}

// A classic producer begins its next transaction, in the same epoch, while the coordinators are asked about the last one.
func TestAbortEndsOnlyItsOwnTransaction(t *testing.T) {
	p, markers := openPartition(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	begin := func(sequence int32) replica.OpenTransaction {
		t.Helper()
		want(t, "batch", produce(p, 0, sequence, replica.TransactionGuard{Verified: time.Now()}), protocol.None)
		return markers.OpenTransactions()[0]
	}
	first := begin(0)
	commit := decision{producerID: 7, commit: true}
	markers.Write(t.Context(), commit.request([]topicPartition{{"orders", 0}}))
	want(t, "abort after the commit", protocol.CodeOf(markers.Abort(ctx, first)), protocol.InvalidTxnState)
	second := begin(1)
	want(t, "abort during the next transaction", protocol.CodeOf(markers.Abort(ctx, first)), protocol.InvalidTxnState)
	earlier := second
	earlier.LeaderEpoch--
	want(t, "abort of an earlier leader", protocol.CodeOf(markers.Abort(ctx, earlier)), protocol.NotLeaderOrFollower)
	want(t, "abort", protocol.CodeOf(markers.Abort(ctx, second)), protocol.None)
	if open := markers.OpenTransactions(); len(open) > 0 {
		t.Errorf("still open: %+v", open)
	}
	want(t, "rest of the aborted transaction", produce(p, 0, 2, replica.TransactionGuard{Verified: time.Now()}), protocol.InvalidProducerEpoch)
}
