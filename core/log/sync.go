package log

import (
	"cmp"
	"context"
	"fmt"

	"github.com/quorate/quorate/core/log/filecache"
	"github.com/quorate/quorate/core/wal"
)

// Sync waits until all records before end, and their leader epochs, are durable. Concurrent callers
// share one fdatasync.
//
// A failed sync is permanent and returns ErrFailed. If ctx ends first, the records may or may not
// become durable. If the log ends before end, perhaps after a truncation, Sync returns
// ErrOffsetOutOfRange.
func (l *Log) Sync(ctx context.Context, end int64) error {
	if l.pub.durable.Load() >= end {
		return nil
	}
	if err := l.health.err(); err != nil {
		return err
	}
	if l.journal.active() {
		return l.journal.participant.Await(ctx, func() (bool, error) { return l.isDurable(end) })
	}
	select {
	case m := <-l.maintainer:
		defer l.giveBack(m)
		if done, err := l.isDurable(end); done || err != nil {
			return err // usually an earlier caller's sync has covered end
		}
		return m.syncer.sync()
	case <-ctx.Done():
		return ctx.Err()
	}
}

// isDurable reports whether the records before end are durable. An error means they never will be.
func (l *Log) isDurable(end int64) (bool, error) {
	if l.Durable() >= end {
		return true, nil
	}
	if err := l.Err(); err != nil {
		return false, err
	}
	if e := l.End(); e < end {
		return false, fmt.Errorf("%w: cannot sync up to %d: the log ends at %d", ErrOffsetOutOfRange, end, e)
	}
	return false, nil
}

// checkpoint syncs the log's own files up to the current end and gives the committer the new recovery
// point. Holding the maintainer keeps a truncation from invalidating the point before it is set.
func (l *Log) checkpoint() error {
	m := <-l.maintainer
	defer l.giveBack(m)
	t, err := l.writer.captureTail()
	if err != nil {
		return err
	}
	p, err := m.syncer.syncTail(t)
	if err != nil {
		return err
	}
	l.journal.participant.SetPoint(p)
	return nil
}

// A tail is the end of the log at one instant, which can be synced while appends continue.
type tail struct {
	view     *view
	point    wal.Point
	snapshot bool // there may be a producer snapshot at the point
}

func (w *writer) captureTail() (tail, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	// A failure takes precedence over ErrClosed: a log that failed was not synced when it was closed.
	if err := cmp.Or(w.health.failed(), w.health.err()); err != nil {
		return tail{}, err
	}
	v, p := w.pub.view.Load(), w.pub.point()
	if err := w.snapshots.refresh(w.producers, v, p.Offset); err != nil {
		return tail{}, w.health.fail("write producer snapshot", err)
	}
	s := v.active()
	p.OffsetEntries, p.TimeEntries = s.offsets.tail.Load().flushed, s.times.tail.Load().flushed
	return tail{view: v, point: p, snapshot: w.snapshots.mid.offset == p.Offset}, nil
}

// writeBackBytes is the unit in which a segment is written ahead of a checkpoint. A whole unit is in the
// file rather than in its buffer, and no append dirties it again.
const writeBackBytes = 2 * filecache.MaxTail

// startWriteBack asks the kernel to start writing the active segment's new bytes, if there are enough.
// Only the committer's write-back goroutine calls it.
func (p *published) startWriteBack() (wal.Extent, error) {
	s := p.view.Load().active()
	from, to := s.writtenBack, s.wholeUnits()
	if to == from {
		return wal.Extent{}, nil
	}
	s.writtenBack = to
	e := wal.Extent{File: s.name(), Position: from, Bytes: to - from, End: p.end.Load(), Follower: p.following.Load()}
	return e, s.file.StartWrite(e.Position, e.Bytes)
}

// wholeUnits returns the segment's size, rounded down to a multiple of writeBackBytes.
func (s *segment) wholeUnits() int64 { return s.size.Load() &^ (writeBackBytes - 1) }
