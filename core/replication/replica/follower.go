package replica

import (
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/core/storage/wal"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/record"
)

// followerRole is the part of inSyncReplicas that is active while another broker leads. Fetchers see a partition
// only through it.
type followerRole struct {
	*isrState

	fetcher atomic.Pointer[fetcher] // nil unless another broker leads
	// soleSource is the leader that all records of the log come from. It is nil if that is not known.
	soleSource atomic.Pointer[int32]

	// Guarded by mu.
	reported            reported   // the last position sent to the leader
	leaderHighWatermark int64      // the highest high watermark received in this epoch, or -1
	comparison          comparison // see comparisonStep
	suspectsCut         int32      // the unclean epoch in which the records of a stopped loglet were cut off, or 0
}

// enterEpoch fences appends from earlier epochs and forgets the previous leader. The caller holds mu.
func (r *followerRole) enterEpoch(epoch int32) {
	r.leaderHighWatermark = -1
	r.comparison = comparingEpochs
	r.log.SetEpoch(epoch)
	r.dispute.enterEpoch() // after the fence, so that it sees the last append of the old epoch
}

// position is the state from which a follower fetches. A response is applied only if the partition is
// still at that position.
type position struct {
	leader, epoch int32
	offset        int64 // the log's end, except while the last batch is compared
	safe          int64 // the offset up to which this broker would acknowledge; see log.Log.Safe
	lastEpoch     int32 // epoch of the last record, or -1
	start         int64 // the log's start offset
	known         int64 // the last high watermark received, or -1

	// partitionEpoch is the latest partition epoch applied. It distinguishes a replica that was
	// removed and added again from its predecessor.
	partitionEpoch int32
	// declining means that the disk has no room for records.
	declining bool
	// unsettled means that a dispute waits for the leader's first acceptance of a fetch in this epoch.
	unsettled bool
	step      comparison
}

// end returns the end of the log.
func (pos position) end() int64 {
	if pos.step == comparingBatch {
		return pos.offset + 1
	}
	return pos.offset
}

// position returns where to fetch from and notes it as reported. ok is false unless the partition
// follows leader.
func (r *followerRole) position(leader int32) (pos position, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if pos, ok = r.positionLocked(leader); ok {
		r.reported = pos.reported()
	}
	return pos, ok
}

// earlyPosition is position for an early fetch, which may queue at the leader and so replaces no report.
func (r *followerRole) earlyPosition(leader int32) (pos position, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.positionLocked(leader)
}

func (r *followerRole) positionLocked(leader int32) (pos position, ok bool) {
	l := r.current()
	if l == nil || l.mine || l.leader != leader || r.failure.Load() != nil {
		return position{}, false
	}
	pos = position{
		leader: leader, epoch: l.epoch, partitionEpoch: l.partitionEpoch, declining: r.declining(l),
		offset: r.log.End(), lastEpoch: r.lastEpoch(), start: r.log.Start(), known: r.leaderHighWatermark,
		unsettled: r.dispute.open && r.leaderHighWatermark < 0,
	}
	if _, ok := r.suspectsFrom(); ok {
		pos.lastEpoch = l.uncleanEpoch - 1 // no log has this epoch, so the leader answers that they diverge
	}
	pos.safe = min(r.log.Safe(), pos.offset)
	return pos.forComparison(r.comparisonStep(l)), true
}

// positionChanged makes the next fetch look at this partition. Call it after any part of the position
// may have changed.
func (r *followerRole) positionChanged() {
	if f := r.fetcher.Load(); f != nil {
		f.changed.keep(r)
	}
}

// follow applies the leader's response to a fetch from pos, after setting aside the records that it would remove and that
// may have been committed. An error means that the partition must pause; a disk error also fails the manager.
func (r *followerRole) follow(pos position, resp *kmsg.FetchResponseTopicPartition) error {
	return r.discarder.withAside(func() error { return r.applyResponse(pos, resp) }, r.reportMeanwhile)
}

// applyResponse is follow, but returns an *unsavedError instead of setting records aside.
func (r *followerRole) applyResponse(pos position, resp *kmsg.FetchResponseTopicPartition) error {
	defer r.positionChanged()
	// Reserve may wait for the disk, so it must not hold mu, which durability callbacks need.
	room, err := r.log.Reserve(len(resp.RecordBatches), r.reportMeanwhile)
	if err != nil {
		return r.followError(err)
	}
	next, err := r.tryFollow(pos, resp, &room)
	room.Release()
	if err != nil {
		return r.followError(err)
	}
	if len(resp.RecordBatches) > 0 {
		r.subscribers.notifyFollowers()
	}
	if next.mark >= 0 {
		r.highWatermarkMoved(next.mark)
	}
	// Moving the start takes several syncs, so it also runs without mu. That is safe whatever happened
	// meanwhile: earlier records were committed and then deleted.
	if next.start <= r.log.Start() {
		return nil
	}
	r.reportMeanwhile()
	if err := r.discarder.deleteBefore(next.start); err != nil {
		return r.followError(err)
	}
	return nil
}

// followed is the effect of a response on the high watermark and the log start.
type followed struct {
	mark  int64 // the new high watermark, or -1 if unchanged
	start int64 // the log start to advance to, at most the high watermark; or -1
}

var unmoved = followed{-1, -1}

// tryFollow does the part of follow that needs mu.
func (r *followerRole) tryFollow(pos position, resp *kmsg.FetchResponseTopicPartition, room *wal.Reservation) (followed, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.stillAt(pos) {
		return unmoved, nil
	}
	return r.followLocked(pos, resp, room)
}

func (r *followerRole) stillAt(pos position) bool {
	l := r.current()
	return l != nil && !l.mine && l.leader == pos.leader && l.epoch == pos.epoch && r.log.End() == pos.end()
}

// followLocked is tryFollow with mu held.
func (r *followerRole) followLocked(pos position, resp *kmsg.FetchResponseTopicPartition, room *wal.Reservation) (followed, error) {
	code := protocol.ErrorCode(resp.ErrorCode)
	overlaps := code == protocol.None && resp.DivergingEpoch.EndOffset < 0 && resp.LogStartOffset < pos.offset
	switch {
	case pos.step == comparingEpochs && overlaps:
		r.comparison = comparingBatch
		return unmoved, nil
	case pos.step == comparingBatch:
		defer r.subscribers.notifyAll()
		return unmoved, r.compare(pos, resp)
	case code == protocol.OffsetOutOfRange:
		defer r.subscribers.notifyAll() // consumers in this rack may lose their position
		return unmoved, r.resetTo(resp.LogStartOffset)
	case code != protocol.None:
		if t := r.tier.task.Load(); t != nil && code == protocol.OffsetMovedToTieredStorage {
			t.SkipTiered()
		}
		return unmoved, protocol.Errorf(code, "the leader refused a fetch of %s", r)
	case resp.DivergingEpoch.EndOffset >= 0:
		defer r.subscribers.notifyAll()
		return unmoved, r.truncate(r.divergenceOf(resp))
	}
	if err := r.checkLeaderStart(resp.LogStartOffset, resp.HighWatermark); err != nil {
		return unmoved, err
	}
	if r.mayMissTombstone(pos, resp) {
		defer r.subscribers.notifyAll()
		return unmoved, r.copyFromScratch(resp.LogStartOffset)
	}
	if len(resp.RecordBatches) > 0 {
		if err := r.copyBatches(pos, resp.RecordBatches, room); err != nil {
			return unmoved, err
		}
	}
	mark := r.followHighWatermark(resp.HighWatermark)
	// Follow the leader's deletions, but only of records known to be committed.
	return followed{mark, min(resp.LogStartOffset, r.highWatermark.Load())}, nil
}

// copyBatches appends the leader's batches. It checks their CRCs again, so that corruption on the
// leader does not spread.
func (r *followerRole) copyBatches(pos position, batches []byte, room *wal.Reservation) error {
	if err := record.Validate(batches, record.Limits{AllowControl: true, AllowCompacted: true}); err != nil {
		return fmt.Errorf("records from broker %d: %w", pos.leader, err)
	}
	// A deposed leader may have sent batches that it copied from its successor. They need not continue
	// this log.
	if batches = upToEpoch(batches, pos.epoch); len(batches) == 0 {
		return nil
	}
	r.noteSource(pos)
	a, err := r.log.AppendAsFollower(batches, room)
	if err != nil {
		return err
	}
	r.chores.Appended(r.current().flushPolicy(), a.End)
	r.host.metrics.follower.count(len(batches))
	return nil
}

// upToEpoch returns the batches that precede the first batch of a later leader epoch.
func upToEpoch(batches []byte, epoch int32) []byte {
	for at := 0; at < len(batches); {
		b := record.Batch(batches[at:])
		if b.LeaderEpoch() > epoch {
			return batches[:at]
		}
		at += b.Size()
	}
	return batches
}

// followError fails the partition for a local disk error, and returns other errors unchanged.
func (r *followerRole) followError(err error) error {
	for _, refused := range []error{errDiverged, errNoBatch, errNotAside, errCommitted, log.ErrNotContiguous, log.ErrFencedEpoch} {
		if errors.Is(err, refused) {
			return err
		}
	}
	if _, ok := errors.AsType[*protocol.Error](err); ok {
		return err
	}
	return r.logError("copy to", err)
}

// followHighWatermark raises the high watermark to the leader's, capped by the local safe end. It returns the
// new value, or -1. The caller holds mu.
func (r *followerRole) followHighWatermark(leaders int64) (moved int64) {
	r.leaderHighWatermark = max(r.leaderHighWatermark, leaders)
	mark := min(r.leaderHighWatermark, r.log.Safe())
	if !r.raiseHighWatermark(mark) {
		return -1
	}
	return mark
}

// catchUpHighWatermark moves a follower's high watermark towards the leader's, after more of the log has
// become safe.
func (r *followerRole) catchUpHighWatermark() {
	r.mu.Lock()
	mark := int64(-1)
	if l := r.current(); l != nil && !l.mine {
		mark = r.followHighWatermark(r.leaderHighWatermark)
	}
	r.mu.Unlock()
	if mark >= 0 {
		r.highWatermarkMoved(mark)
	}
}
