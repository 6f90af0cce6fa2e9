package replica

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/log"
	"github.com/quorate/quorate/core/wal"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/record"
)

// position is where a follower asks its leader to go on. What comes back is
// taken only if the partition is still there: it may have another leader by then.
type position struct {
	leader, epoch int32
	offset        int64 // the log's end
	safe          int64 // the part of it that this broker would acknowledge: see log.Log.Safe
	lastEpoch     int32 // of the last record; -1 without one
	start         int64 // of the log
	known         int64 // the high watermark that the leader told last; -1: none

	// partitionEpoch is the one that was applied last: a replica that is taken away and
	// comes back begins with nothing, and in a later one.
	partitionEpoch int32
}

// position returns where to fetch from; ok is false if leader is not the leader. The
// caller says it to the leader.
func (p *Partition) position(leader int32) (pos position, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	l := p.leadership.Load()
	if l == nil || l.mine || l.leader != leader || p.failure.Load() != nil {
		return position{}, false
	}
	pos = position{
		leader: leader, epoch: l.epoch, partitionEpoch: l.partitionEpoch,
		offset: p.wal.End(), lastEpoch: p.lastEpoch(), start: p.wal.Start(), known: p.told,
	}
	pos.safe = min(p.wal.Safe(), pos.offset)
	p.reported = pos.reported()
	return pos, true
}

// lastEpoch is the epoch of the last record, -1 without one. The log's own latest
// epoch may be a later one that has no records.
func (p *Partition) lastEpoch() int32 {
	end := p.wal.End()
	if end == p.wal.Start() {
		return -1
	}
	return p.wal.EpochAt(end - 1)
}

// follow takes what the leader answered to a fetch from pos. It returns an error
// if the partition has to pause; a failed disk is also reported to the manager.
func (p *Partition) follow(pos position, resp *kmsg.FetchResponseTopicPartition) error {
	// Without mu: what frees room tells of durable records, and wants it.
	room, err := p.wal.Reserve(len(resp.RecordBatches), p.reportMeanwhile)
	if err != nil {
		return p.followError(err)
	}
	next, err := p.tryFollow(pos, resp, &room)
	room.Release()
	if err != nil {
		return p.followError(err)
	}
	if len(resp.RecordBatches) > 0 {
		p.ends.reached(p.wal.End())
	}
	if next.mark >= 0 {
		p.marks.reached(next.mark)
	}
	// Without mu again: it takes several syncs. Whatever became of the partition meanwhile, it
	// has no use for what is before next.start: that was committed, and then deleted. The log
	// never moves its start back.
	if next.start <= p.wal.Start() {
		return nil
	}
	p.reportMeanwhile()
	if err := p.moveStart(next.start); err != nil {
		return p.followError(err)
	}
	return nil
}

// followed is what a fetch has changed beside the log's end.
type followed struct {
	mark  int64 // the new high watermark; -1: it did not move
	start int64 // that the log is to have at least, never above the high watermark; -1: any
}

// unmoved is followed after a fetch that changed neither.
var unmoved = followed{-1, -1}

// tryFollow does what needs mu. The records have their room.
func (p *Partition) tryFollow(pos position, resp *kmsg.FetchResponseTopicPartition, room *wal.Reservation) (followed, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.stillAt(pos) {
		return unmoved, nil
	}
	return p.followLocked(pos, resp, room)
}

func (p *Partition) stillAt(pos position) bool {
	l := p.leadership.Load()
	return l != nil && !l.mine && l.leader == pos.leader && l.epoch == pos.epoch && p.wal.End() == pos.offset
}

// followLocked is tryFollow with mu held.
func (p *Partition) followLocked(pos position, resp *kmsg.FetchResponseTopicPartition, room *wal.Reservation) (followed, error) {
	code := protocol.ErrorCode(resp.ErrorCode)
	switch {
	case code == protocol.OffsetOutOfRange:
		return unmoved, p.resetTo(resp.LogStartOffset)
	case code != protocol.None:
		return unmoved, protocol.Errorf(code, "the leader refused a fetch of %s", p)
	case resp.DivergingEpoch.EndOffset >= 0:
		return unmoved, p.truncate(resp)
	}
	if len(resp.RecordBatches) > 0 {
		if err := p.copyBatches(pos, resp.RecordBatches, room); err != nil {
			return unmoved, err
		}
	}
	mark := p.followMark(resp.HighWatermark)
	// What the leader's clients have deleted goes, as far as this broker knows it to be committed.
	return followed{mark, min(resp.LogStartOffset, p.highWatermark.Load())}, nil
}

// copyBatches appends what the leader sent. The CRCs are checked again: a leader's
// disk that rots must not spread.
func (p *Partition) copyBatches(pos position, batches []byte, room *wal.Reservation) error {
	if err := record.Validate(batches, record.Limits{AllowControl: true, AllowCompacted: true}); err != nil {
		return fmt.Errorf("records from broker %d: %w", pos.leader, err)
	}
	// A leader that was replaced while its answer was on the way may have sent what it copied
	// from the next one since: those do not belong behind what this log has of its own.
	if batches = upToEpoch(batches, pos.epoch); len(batches) == 0 {
		return nil
	}
	a, err := p.wal.AppendAsFollower(batches, room)
	if err != nil {
		return err
	}
	p.flushAfterMessages(p.leadership.Load().settings, a.End)
	p.m.metrics.follower.count(len(batches))
	return nil
}

// upToEpoch returns the batches before the first one of a later leader epoch.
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

// followError keeps what the leader or the network did wrong apart from what the
// disk did.
func (p *Partition) followError(err error) error {
	for _, refused := range []error{errDiverged, log.ErrNotContiguous, log.ErrFencedEpoch} {
		if errors.Is(err, refused) {
			return err
		}
	}
	if _, ok := errors.AsType[*protocol.Error](err); ok {
		return err
	}
	return p.logError("copy to", err)
}
