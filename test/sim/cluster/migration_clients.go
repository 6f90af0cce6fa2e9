package cluster

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/record"
)

// copyReader reads the mirrored topic, and tries to write to it.
type copyReader struct {
	*client
	m          *migration
	progressed time.Time
}

// reading is all that a consumer gets from a mirrored partition.
type reading struct {
	start, copyEnd int64
	copied         []originRecord
	copyEpoch      int32
	written        bool // by clients, after copyEnd
}

// ownKey is the key of the records that clients write.
const ownKey = "own"

func (r *copyReader) step(ctx context.Context) error {
	p := oneOf[int32](r.rand, 0, 0, 1)
	if r.rand.IntN(4) == 0 {
		_ = r.write(ctx, p) // refused until the promotion
	}
	got, err := r.read(ctx, p)
	if n := len(got.copied); p == 0 && n > 0 && got.copied[n-1].offset > r.m.copied.Load() {
		r.m.copied.Store(got.copied[n-1].offset)
		r.progressed = time.Now()
	}
	// This client loses up to a request timeout whenever it picks the ill node.
	if o := r.plan.ordeal; o != nil && r.faulty.left() > 0 && err == nil && p == 0 && time.Since(r.progressed) > o.outage+o.beside.delay+4*requestTimeout {
		r.history.violate(majorityServes, anyPartition, "the mirror has copied nothing for %v", time.Since(r.progressed))
	}
	return err
}

func (c *client) mirrorLeader(ctx context.Context, p int32) (int32, error) {
	described, err := c.describe(ctx, c.anyBroker(), mirroredTopic)
	if err != nil || int(p) >= len(described) || described[p].Leader < 0 {
		return 0, cmp.Or(err, error(refusal(protocol.LeaderNotAvailable)))
	}
	return described[p].Leader, nil
}

func (r *copyReader) write(ctx context.Context, p int32) error {
	leader, err := r.mirrorLeader(ctx, p)
	if err != nil {
		return err
	}
	b := record.NewBuilder()
	b.Add(time.Now().UnixMilli(), []byte(ownKey), []byte(r.name))
	resp, err := call[*kmsg.ProduceResponse](ctx, r.client, leader, 9, &kmsg.ProduceRequest{Acks: -1, TimeoutMillis: 1000, Topics: []kmsg.ProduceRequestTopic{{
		Topic: mirroredTopic, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: p, Records: b.Bytes()}},
	}}})
	if err == nil {
		err = errorOf(resp.Topics[0].Partitions[0].ErrorCode)
	}
	if err == nil && !r.m.promoting.Load() {
		r.history.violate(oneWriterPerEpoch, anyPartition, "broker %d has let a client write to a mirror", leader)
	}
	return err
}

func (c *client) mirrorOffset(ctx context.Context, leader, p int32, timestamp int64) (int64, error) {
	resp, err := call[*kmsg.ListOffsetsResponse](ctx, c, leader, 6, &kmsg.ListOffsetsRequest{ReplicaID: -1, Topics: []kmsg.ListOffsetsRequestTopic{{
		Topic: mirroredTopic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Partition: p, CurrentLeaderEpoch: -1, Timestamp: timestamp}},
	}}})
	if err != nil {
		return 0, err
	}
	return resp.Topics[0].Partitions[0].Offset, errorOf(resp.Topics[0].Partitions[0].ErrorCode)
}

// read reads a whole partition without isolation, and checks it against the source.
func (r *copyReader) read(ctx context.Context, p int32) (got reading, err error) {
	leader, err := r.mirrorLeader(ctx, p)
	if err == nil {
		got.start, err = r.mirrorOffset(ctx, leader, p, -2)
	}
	got.copyEnd, got.copyEpoch = got.start, -1
	for next, more := got.start, err == nil; more; {
		req, wanted := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
		wanted.Partition, wanted.FetchOffset, wanted.PartitionMaxBytes = p, next, 1<<20
		req.Topics = []kmsg.FetchRequestTopic{{Topic: mirroredTopic, Partitions: []kmsg.FetchRequestTopicPartition{wanted}}}
		resp, err := call[*kmsg.FetchResponse](ctx, r.client, leader, 12, req)
		if err := cmp.Or(err, errorOf(resp.ErrorCode)); err != nil {
			return reading{}, err
		}
		f := resp.Topics[0].Partitions[0]
		if f.ErrorCode != 0 {
			return reading{}, errorOf(f.ErrorCode)
		}
		for b, err := range record.Split(withoutPartialBatch(f.RecordBatches)) {
			if err != nil {
				return reading{}, err
			}
			r.add(&got, b)
			next = b.LastOffset() + 1
		}
		more = len(f.RecordBatches) > 0 && next < f.HighWatermark
	}
	if err == nil {
		r.compare(p, got)
	}
	return got, err
}

func (r *copyReader) add(got *reading, b record.Batch) {
	records, err := recordsOf(b)
	switch own := len(records) > 0 && strings.HasPrefix(records[0].text, ownKey); {
	case err != nil || !b.CheckCRC():
		r.history.violate(copiesAreExact, anyPartition, "the batch at offset %d cannot be read: %v", b.BaseOffset(), err)
	case b.HasProducerID():
		r.history.violate(noCopiedProducers, anyPartition, "the batch at offset %d has producer %d", b.BaseOffset(), b.ProducerID())
	case own && b.LeaderEpoch() == got.copyEpoch, !own && got.written:
		r.history.violate(oneWriterPerEpoch, anyPartition, "both have written in epoch %d, before offset %d", b.LeaderEpoch(), b.LastOffset()+1)
	case own && !got.written:
		got.written, got.copyEnd = true, b.BaseOffset()
	case !own:
		got.copyEnd, got.copyEpoch = b.LastOffset()+1, b.LeaderEpoch()
		if !b.IsControl() {
			got.copied = append(got.copied, records...)
		}
	}
}

// compare requires a copy to be a part of one of the source's histories.
func (r *copyReader) compare(p int32, got reading) {
	r.m.mu.Lock()
	defer r.m.mu.Unlock()
	within := func(all []originRecord) []originRecord {
		return slices.DeleteFunc(slices.Clone(all), func(each originRecord) bool { return each.offset < got.start || each.offset >= got.copyEnd })
	}
	l, copied := r.m.logs[p], within(got.copied)
	if got.start > l.start {
		r.history.violate(copiesAreExact, anyPartition, "partition %d starts at %d, and at the source at %d", p, got.start, l.start)
	}
	if !slices.ContainsFunc(append(slices.Clip(l.lost), l.visible()), func(all []originRecord) bool { return slices.Equal(within(all), copied) }) {
		r.history.violate(copiesAreExact, anyPartition, "from %d to %d, partition %d has\n%v\nand the source\n%v", got.start, got.copyEnd, p, copied, within(l.visible()))
	}
}

// copyCommitter watches the copied offsets, and moves one group.
type copyCommitter struct {
	*client
	m     *migration
	moved bool
}

// ownOffset is what the moving group commits. The source's offsets are higher.
const ownOffset = 1

func (c *copyCommitter) step(ctx context.Context) error {
	if !c.moved && c.rand.IntN(4) == 0 {
		c.moved = c.commit(ctx) == nil
	}
	moving, err := c.fetch(ctx, movingGroup)
	if err == nil && c.moved && moving != ownOffset {
		c.history.violate(copiedOffsetsHold, anyPartition, "the copied offset %d has replaced a commit", moving)
	}
	staying, failed := c.fetch(ctx, stayingGroup)
	c.m.mu.Lock()
	defer c.m.mu.Unlock()
	if stable := c.m.logs[0].stable(); failed == nil && staying > stable { // the copy cannot be longer
		c.history.violate(copiedOffsetsHold, anyPartition, "the copied offset %d is beyond the copy, which ends at %d or before", staying, stable)
	}
	return errors.Join(err, failed)
}

func (c *copyCommitter) commit(ctx context.Context) error {
	coordinator, err := c.findCoordinator(ctx)
	if err != nil {
		return err
	}
	resp, err := call[*kmsg.OffsetCommitResponse](ctx, c.client, coordinator, 8, &kmsg.OffsetCommitRequest{Group: movingGroup, Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{{
		Topic: mirroredTopic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: ownOffset, LeaderEpoch: -1}},
	}}})
	if err != nil {
		return err
	}
	return errorOf(resp.Topics[0].Partitions[0].ErrorCode)
}

// fetch returns a group's offset in the first partition. It fails if a deposed coordinator may have answered.
func (c *copyCommitter) fetch(ctx context.Context, name string) (int64, error) {
	offsets, _ := c.auditor.newest().Topic(offsetsTopic)
	coordinator := offsets.Partitions[0].Leader
	if coordinator < 0 || offsets.Partitions[0].OnLoglet() && c.faulty.left() > 0 {
		return 0, refusal(protocol.CoordinatorNotAvailable)
	}
	resp, err := call[*kmsg.OffsetFetchResponse](ctx, c.client, coordinator, 7, &kmsg.OffsetFetchRequest{Group: name, Topics: []kmsg.OffsetFetchRequestTopic{{Topic: mirroredTopic, Partitions: []int32{0}}}})
	if err := cmp.Or(err, errorOf(resp.ErrorCode)); err != nil {
		return 0, err
	}
	return resp.Topics[0].Partitions[0].Offset, errorOf(resp.Topics[0].Partitions[0].ErrorCode)
}
