package group

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/coordinator"
	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/record"
)

// TxnOffsetCommit answers TxnOffsetCommit (key 28), v0 to v6: offsets that count once the
// producer's transaction is committed. guard is from the transaction's coordinator, which knows
// that the group's partition is part of the transaction.
//
//	v3  identifies the committing member (KIP-447)
func (c *Coordinator) TxnOffsetCommit(ctx context.Context, req *kmsg.TxnOffsetCommitRequest, guard replica.TransactionGuard) *kmsg.TxnOffsetCommitResponse {
	img, plain := c.images.Current(), plainCommit(req)
	resp, err := on(ctx, c, req.Group, func(m *machine, t *coordinator.Turn, r coordinator.Reply[*kmsg.OffsetCommitResponse]) {
		t.InTransaction(req.ProducerID, req.ProducerEpoch, guard)
		m.commit(t, plain, true, img, r)
	})
	if err != nil {
		return RefuseTxnOffsetCommit(req, c.codeOf(err))
	}
	return txnCommitResponse(req, func(topic, partition int) int16 { return resp.Topics[topic].Partitions[partition].ErrorCode })
}

// RefuseTxnOffsetCommit answers every partition with an error.
func RefuseTxnOffsetCommit(req *kmsg.TxnOffsetCommitRequest, code protocol.ErrorCode) *kmsg.TxnOffsetCommitResponse {
	return txnCommitResponse(req, func(int, int) int16 { return int16(code) })
}

// txnCommitHasMemberEpoch is the first version of TxnOffsetCommit that can report a stale epoch or an unknown group.
const txnCommitHasMemberEpoch = 6

// plainCommit converts the offsets to an ordinary consumer commit.
func plainCommit(req *kmsg.TxnOffsetCommitRequest) *kmsg.OffsetCommitRequest {
	plain := kmsg.NewPtrOffsetCommitRequest()
	if plain.Version = commitHasNoRetention; req.Version >= txnCommitHasMemberEpoch {
		plain.Version = commitHasMemberEpoch
	}
	plain.Group, plain.MemberID, plain.InstanceID, plain.Generation = req.Group, req.MemberID, req.InstanceID, req.Generation
	for _, rt := range req.Topics {
		t := kmsg.NewOffsetCommitRequestTopic()
		t.Topic, t.TopicID = rt.Topic, rt.TopicID
		for _, rp := range rt.Partitions {
			p := kmsg.NewOffsetCommitRequestTopicPartition()
			p.Partition, p.Offset, p.LeaderEpoch, p.Metadata = rp.Partition, rp.Offset, rp.LeaderEpoch, rp.Metadata
			t.Partitions = append(t.Partitions, p)
		}
		plain.Topics = append(plain.Topics, t)
	}
	return plain
}

func txnCommitResponse(req *kmsg.TxnOffsetCommitRequest, code func(topic, partition int) int16) *kmsg.TxnOffsetCommitResponse {
	resp := kmsg.NewPtrTxnOffsetCommitResponse()
	resp.Version = req.Version
	for i, rt := range req.Topics {
		t := kmsg.NewTxnOffsetCommitResponseTopic()
		t.Topic = rt.Topic
		for j, rp := range rt.Partitions {
			p := kmsg.NewTxnOffsetCommitResponseTopicPartition()
			p.Partition, p.ErrorCode = rp.Partition, code(i, j)
			t.Partitions = append(t.Partitions, p)
		}
		resp.Topics = append(resp.Topics, t)
	}
	return resp
}

// EndTransaction writes a marker into a partition of __consumer_offsets, and returns once it is
// committed.
func (c *Coordinator) EndTransaction(ctx context.Context, partition int32, producerID int64, epoch int16, marker record.Marker, guard replica.TransactionGuard) error {
	_, err := coordinator.Do(ctx, c.shards, partition, "", func(_ *machine, t *coordinator.Turn, r coordinator.Reply[struct{}]) {
		t.EndTransaction(producerID, epoch, marker, guard)
		r.SendCommitted(t, struct{}{})
	})
	return err
}
