package group

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/record"
)

// txnCommit commits an offset of "orders" in a producer's transaction.
func (b *broker) txnCommit(producer int64, group string, partition int32, at int64) protocol.ErrorCode {
	req := kmsg.NewPtrTxnOffsetCommitRequest()
	req.Version, req.TransactionalID, req.Group, req.ProducerID, req.Generation = 3, "t", group, producer, -1
	return b.txnCommitAs(req, partition, at)
}

func (b *broker) txnCommitAs(req *kmsg.TxnOffsetCommitRequest, partition int32, at int64) protocol.ErrorCode {
	rp := kmsg.NewTxnOffsetCommitRequestTopicPartition()
	rp.Partition, rp.Offset = partition, at
	rt := kmsg.NewTxnOffsetCommitRequestTopic()
	rt.Topic, rt.Partitions = "orders", []kmsg.TxnOffsetCommitRequestTopicPartition{rp}
	req.Topics = []kmsg.TxnOffsetCommitRequestTopic{rt}
	return protocol.ErrorCode(b.TxnOffsetCommit(b.t.Context(), req, replica.TransactionGuard{}).Topics[0].Partitions[0].ErrorCode)
}

// end writes a producer's marker.
func (b *broker) end(producer int64, commit bool) protocol.ErrorCode {
	m := record.Marker{Type: record.Abort}
	if commit {
		m.Type = record.Commit
	}
	return protocol.CodeOf(b.EndTransaction(b.t.Context(), 0, producer, 0, m, replica.TransactionGuard{}))
}

// stable fetches an offset as a transactional consumer does.
func (b *broker) stable(group string, partition int32) (int64, protocol.ErrorCode) {
	req := kmsg.NewPtrOffsetFetchRequest()
	req.Version, req.Group, req.RequireStable = 7, group, true
	req.Topics = []kmsg.OffsetFetchRequestTopic{{Topic: "orders", Partitions: []int32{partition}}}
	p := b.OffsetFetch(b.t.Context(), req).Topics[0].Partitions[0]
	return p.Offset, protocol.ErrorCode(p.ErrorCode)
}

// Offsets of a transaction appear with its commit, and never after an abort, whether or not the
// coordinator was replaced in between.
func TestOffsetsInTransactions(t *testing.T) {
	for _, commit := range []bool{true, false} {
		for _, failover := range []bool{true, false} {
			scenario(t, nil, func(t *testing.T, b *broker) {
				want(t, "commit", b.consumer().commit("orders", 0, 5), protocol.None)
				want(t, "commit in a transaction", b.txnCommit(7, "g", 0, 9), protocol.None)
				want(t, "commit in a transaction", b.txnCommit(7, "new", 1, 3), protocol.None)
				if failover {
					b.failover()
				}
				b.wantOffsets("g", map[topicPartition]int64{tp("orders", 0): 5})
				if at, code := b.stable("g", 0); at != -1 || code != protocol.UnstableOffsetCommit {
					t.Errorf("stable offset of an open transaction: got %d, %v; want -1, UNSTABLE_OFFSET_COMMIT", at, code)
				}
				if _, code := b.stable("g", 1); code != protocol.None {
					t.Errorf("stable offset of another partition: got %v, want no error", code)
				}
				want(t, "end", b.end(7, commit), protocol.None)
				want(t, "the same marker again", b.end(7, commit), protocol.None)
				if failover {
					b.failover()
				}
				now, created := int64(5), map[topicPartition]int64{}
				if commit {
					now, created = 9, map[topicPartition]int64{tp("orders", 1): 3}
				}
				b.wantOffsets("g", map[topicPartition]int64{tp("orders", 0): now})
				b.wantOffsets("new", created)
				if at, code := b.stable("g", 0); at != now || code != protocol.None {
					t.Errorf("stable offset after the marker: got %d, %v; want %d", at, code, now)
				}
			})
		}
	}
}

// The latest commit in the log counts, whichever transaction ends first.
func TestLaterOffsetsSupersedePendingOnes(t *testing.T) {
	scenario(t, nil, func(t *testing.T, b *broker) {
		b.txnCommit(1, "g", 0, 10)
		b.txnCommit(2, "g", 0, 20)
		b.end(2, true)
		b.end(1, true)
		b.wantOffsets("g", map[topicPartition]int64{tp("orders", 0): 20})
		b.txnCommit(1, "g", 0, 30)
		want(t, "commit", b.consumer().commit("orders", 0, 40), protocol.None)
		if at, code := b.stable("g", 0); at != 40 || code != protocol.None {
			t.Errorf("stable offset %d, %v, want 40", at, code)
		}
		b.end(1, true)
		b.wantOffsets("g", map[topicPartition]int64{tp("orders", 0): 40})
	})
}

// An old offset does not expire while a transaction replaces it: the tombstone would be later in the
// log than the new offset.
func TestPendingOffsetsDoNotExpire(t *testing.T) {
	scenario(t, nil, func(t *testing.T, b *broker) {
		want(t, "commit", b.consumer().commit("orders", 0, 5), protocol.None)
		time.Sleep(DefaultConfig().OffsetsRetention() - time.Second)
		want(t, "commit in a transaction", b.txnCommit(7, "g", 0, 9), protocol.None)
		time.Sleep(time.Hour)
		want(t, "end", b.end(7, true), protocol.None)
		b.wantOffsets("g", map[topicPartition]int64{tp("orders", 0): 9})
	})
}

// A former member cannot commit offsets in a transaction.
func TestTransactionsOfFormerMembers(t *testing.T) {
	scenario(t, nil, func(t *testing.T, b *broker) {
		c := b.consumer()
		join(t, c)
		req := kmsg.NewPtrTxnOffsetCommitRequest()
		req.Version, req.Group, req.ProducerID = 3, "g", 7
		for _, tt := range []struct {
			name       string
			member     string
			generation int32
			want       protocol.ErrorCode
		}{
			{"member", c.id, c.generation, protocol.None},
			{"an older generation", c.id, c.generation - 1, protocol.IllegalGeneration},
			{"another member", "x", c.generation, protocol.UnknownMemberID},
			{"no member id", "", -1, protocol.None},
		} {
			req.MemberID, req.Generation = tt.member, tt.generation
			want(t, tt.name, b.txnCommitAs(req, 0, 1), tt.want)
		}
	})
}

// An old producer epoch fails the request without disturbing the coordinator.
func TestRefusedProducer(t *testing.T) {
	scenario(t, nil, func(t *testing.T, b *broker) {
		c := b.consumer()
		join(t, c)
		b.log.FailAppend(protocol.Errorf(protocol.InvalidProducerEpoch, "old"), false)
		want(t, "commit in a transaction", b.txnCommit(7, "g", 0, 9), protocol.InvalidProducerEpoch)
		want(t, "heartbeat", c.heartbeat(), protocol.None)
		want(t, "commit", c.commit("orders", 0, 1), protocol.None)
	})
}

func TestOvertakingLeavesTheRestOfATransaction(t *testing.T) {
	scenario(t, nil, func(t *testing.T, b *broker) {
		b.txnCommit(1, "g", 0, 10)
		b.txnCommit(1, "g", 1, 10)
		want(t, "commit", b.consumer().commit("orders", 0, 20), protocol.None)
		b.end(1, true)
		b.wantOffsets("g", map[topicPartition]int64{tp("orders", 0): 20, tp("orders", 1): 10})
	})
}
