package log

import (
	"github.com/quorate/quorate/core/wal"
	"github.com/quorate/quorate/protocol/record"
)

// Appended is where the batches of an append are.
type Appended struct {
	First        int64 // offset of the first record
	Last         int64 // offset of the last record
	End          int64 // what Sync must be called with: the offset after Last
	LogStart     int64 // first offset of the log
	MaxTimestamp int64 // largest timestamp of the batches, milliseconds
	AppendTime   int64 // what the records have instead of their own times: the broker's; or NoTimestamp
	Duplicate    bool  // an idempotent producer sent it again: the offsets are those of the first time
}

// AppendAsLeader gives the batches their offsets and writes them, in the epoch in
// which the caller leads. It overwrites base offset and leader epoch in batches,
// with LogAppendTime also the timestamp, and keeps none of it. The batches must
// have passed record.Validate.
//
// Nothing is durable yet: see Sync. What a fetch may read at once.
//
// Errors: ErrFencedEpoch; *protocol.Error OUT_OF_ORDER_SEQUENCE_NUMBER,
// INVALID_PRODUCER_EPOCH, INVALID_TXN_STATE and, for markers, INVALID_RECORD and
// TRANSACTION_COORDINATOR_FENCED, where nothing was written; ErrFailed.
func (l *Log) AppendAsLeader(epoch int32, batches []byte) (Appended, error) {
	return l.AppendGuarded(epoch, batches, nil)
}

// AppendGuarded is like AppendAsLeader, but also checks transactional batches and markers against guard.
func (l *Log) AppendGuarded(epoch int32, batches []byte, guard *TransactionGuard) (Appended, error) {
	res, err := l.Reserve(len(batches), nil)
	if err != nil {
		return Appended{}, err
	}
	defer res.Release()
	return l.writer.appendAsLeader(epoch, batches, guard, &res)
}

// Reserve waits until the commit log has space for n bytes, which may take until the disk has caught up.
// If it has to wait, it first calls waits, which may be nil.
func (l *Log) Reserve(n int, waits func()) (wal.Reservation, error) {
	if n == 0 || !l.journal.active() {
		return wal.Reservation{}, nil
	}
	return l.journal.participant.Reserve(n, waits)
}

// AppendAsFollower writes batches as the leader has them. They must begin at End or
// later, each behind the one before it (a leader's log that was compacted has gaps),
// have leader epochs that do not go back, and have passed record.Validate. Producer
// state follows without being checked.
//
// One exception: a log without records takes a first batch of which End is the
// middle, because a leader's start may be. Start is then the batch's base offset
// until the caller moves it with SetStart.
//
// The caller has reserved room for them, since it has more to lock than this log and must not
// wait meanwhile. What is used of it is not there any more.
//
// Errors: ErrNotContiguous, ErrFencedEpoch, where nothing was written; ErrFailed.
func (l *Log) AppendAsFollower(batches []byte, res *wal.Reservation) (Appended, error) {
	defer res.Release()
	if first, _, err := record.Next(batches); err == nil && first != nil {
		if end := l.End(); first.BaseOffset() < end && end <= first.LastOffset() && l.Size() == 0 {
			if err := l.Reset(first.BaseOffset()); err != nil {
				return Appended{}, err
			}
		}
	}
	if !l.pub.gaps.Load() && hasGap(batches, l.pub.end.Load()) {
		if err := l.maintain(l.syncer.allowGaps); err != nil {
			return Appended{}, err
		}
	}
	return l.writer.appendAsFollower(batches, res)
}

// hasGap reports whether offsets from end on are missing before, between or within batches:
// the leader's log was compacted.
func hasGap(batches []byte, end int64) bool {
	for b, err := range record.Split(batches) {
		if err != nil || len(b) == 0 {
			return false // appendAsFollower says what is wrong
		}
		if b.BaseOffset() > end || b.Count() <= b.LastOffsetDelta() {
			return true
		}
		end = b.LastOffset() + 1
	}
	return false
}
