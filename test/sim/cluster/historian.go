package cluster

import (
	"bytes"
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/record"
)

// historian asks leaders about random tiered records, and compares the answers with the chunks. It does not know which
// tier serves it.
type historian struct{ *client }

// inquiry is a tiered offset, and what the metadata and the store said before the request.
type inquiry struct {
	target
	id      metadata.UUID
	part    *metadata.Partition
	pointer *metadata.Tier
	batches []byte // from the log start on
	offset  int64
}

func (h *historian) step(ctx context.Context) error {
	img, p := h.auditor.newest(), h.rand.Int32N(partitions)
	q := inquiry{target: oneOf(h.rand, target{topic, p}, target{ledgerTopic, p}, target{archiveTopic, 0})}
	t, ok := img.Topic(q.topic)
	if !ok {
		q.topic = topic
		t, _ = img.Topic(topic)
	}
	q.id, q.part, q.pointer = t.ID, t.Partitions[q.partition], img.Tier(t.ID, q.partition)
	if q.pointer == nil || q.pointer.Start == q.pointer.End || q.part.Leader < 0 {
		return nil
	}
	q.batches, q.offset = batchesFrom(h.tiers.tiered(img, q.target), q.pointer.Start), q.pointer.Start+h.rand.Int64N(q.pointer.End-q.pointer.Start)
	if len(batchesFrom(q.batches, q.offset)) == 0 {
		return nil
	}
	return oneOf(h.rand, h.fetch, h.fetch, h.findTime, h.findEpoch)(ctx, q)
}

// deleted reports whether the log start has moved since the inquiry began.
func (h *historian) deleted(q inquiry) bool {
	now := h.auditor.newest().Tier(q.id, q.partition)
	return now.Start != q.pointer.Start || now.End < q.pointer.End
}

func (h *historian) fetch(ctx context.Context, q inquiry) error {
	fetched, err := h.fetchFrom(ctx, q.part.Leader, q.target, q.part.LeaderEpoch, q.offset, oneOf[int8](h.rand, readUncommitted, readCommitted))
	if err != nil || h.deleted(q) {
		return err
	}
	err = errorOf(fetched.ErrorCode)
	got, want := fetched.RecordBatches, batchesFrom(q.batches, q.offset)
	switch {
	case refused(err, protocol.OffsetOutOfRange, protocol.InvalidRecord, protocol.UnknownServerError, protocol.OffsetMovedToTieredStorage):
		h.history.violate(storeErrorsPass, q.traced(), "broker %d answers %v for the tiered offset %d of %v", q.part.Leader, err, q.offset, q.target)
	case !bytes.HasPrefix(want, got) && !bytes.HasPrefix(got, want):
		entries, damage := decodeEntries(got)
		h.history.violate(tiersAgree, q.traced(), "broker %d returns other batches for offset %d of %v than the store has: %v, %v", q.part.Leader, q.offset, q.target, entries, damage)
	}
	return err
}

func (h *historian) findTime(ctx context.Context, q inquiry) error {
	timestamp := record.Batch(batchesFrom(q.batches, q.offset)).MaxTimestamp()
	got, err := h.listOffset(ctx, q.part.Leader, q.target, q.part.LeaderEpoch, timestamp)
	if err != nil || h.deleted(q) || got >= 0 && got < q.pointer.Start { // the leader may not know of the start yet
		return err
	}
	for b, err := range record.Split(q.batches) { // the records of a batch have the same time
		if err != nil {
			return err
		}
		if b.MaxTimestamp() >= timestamp {
			if got != b.BaseOffset() {
				h.history.violate(tiersAgree, q.traced(), "broker %d finds time %d at offset %d of %v instead of %d", q.part.Leader, timestamp, got, q.target, b.BaseOffset())
			}
			break
		}
	}
	return nil
}

func (h *historian) findEpoch(ctx context.Context, q inquiry) error {
	epoch := record.Batch(batchesFrom(q.batches, q.offset)).LeaderEpoch()
	resp, err := call[*kmsg.OffsetForLeaderEpochResponse](ctx, h.client, q.part.Leader, 4, &kmsg.OffsetForLeaderEpochRequest{
		ReplicaID: -1,
		Topics: []kmsg.OffsetForLeaderEpochRequestTopic{{Topic: q.topic, Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{
			{Partition: q.partition, CurrentLeaderEpoch: q.part.LeaderEpoch, LeaderEpoch: epoch},
		}}},
	})
	if err != nil || h.deleted(q) || len(q.pointer.Epochs) == 0 || epoch < q.pointer.Epochs[0].Epoch {
		return err
	}
	got := resp.Topics[0].Partitions[0]
	// For a consumer, the epoch may extend over those that moves have begun, as far as the broker remembers them.
	least, known := epochEnd(q.batches, epoch)
	most, bounded := epochEnd(q.batches, h.continuedUntil(q, epoch))
	wrong := got.LeaderEpoch != epoch || got.EndOffset < least || (bounded && got.EndOffset > most)
	if known && got.ErrorCode == 0 && wrong {
		h.history.violate(tiersAgree, q.traced(), "broker %d ends epoch %d of %v at offset %d instead of %d", q.part.Leader, epoch, q.target, got.EndOffset, least)
	}
	return errorOf(got.ErrorCode)
}

// epochEnd returns the offset of the first batch of a later epoch, if there is one.
func epochEnd(batches []byte, epoch int32) (end int64, found bool) {
	for b, err := range record.Split(batches) {
		if err == nil && b.LeaderEpoch() > epoch {
			return b.BaseOffset(), true
		}
	}
	return 0, false
}

// continuedUntil returns the last epoch that follows one through moves to and from a backend alone.
func (h *historian) continuedUntil(q inquiry, epoch int32) int32 {
	var before *metadata.Partition
	for _, img := range h.auditor.since(0) {
		p := img.Partition(q.id, q.partition)
		if before != nil && p != nil && p.OnLoglet() != before.OnLoglet() && p.LeaderEpoch == epoch+1 {
			epoch++
		}
		before = p
	}
	return epoch
}

// sleeper is an idempotent producer that keeps retrying its only batch, long after that has left the disks.
type sleeper struct {
	*client
	id, offset int64 // -1 until they are known
}

func (s *sleeper) step(ctx context.Context) error {
	if s.id < 0 {
		resp, err := call[*kmsg.InitProducerIDResponse](ctx, s.client, s.anyBroker(), 4, kmsg.NewPtrInitProducerIDRequest())
		if err := cmp.Or(err, errorOf(resp.ErrorCode)); err != nil {
			return err
		}
		s.id = resp.ProducerID
	}
	leader, _, err := s.findLeader(ctx, 0)
	if err != nil {
		return err
	}
	batch := record.NewBuilder()
	batch.SetProducer(s.id, 0, 0)
	offset, err := s.produce(ctx, leader, target{topic, 0}, -1, batch, "sleeper")
	if err != nil {
		return err
	}
	if s.offset >= 0 && offset != s.offset {
		s.history.violate(writtenOnce, 0, "broker %d has forgotten the producer of offset %d, and stores its retry at %d", leader, s.offset, offset)
	}
	s.offset = offset
	return nil
}
