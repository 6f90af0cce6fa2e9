package log

import (
	"cmp"
	"context"
	"fmt"

	"github.com/quorate/quorate/core/storage/wal"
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
		if err := m.syncer.sync(); err != nil || l.journal.syncMode() != SyncElsewhere {
			return err
		}
		return m.syncer.markSynced() // the caller is about to drop its own copy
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
	t, err := l.writer.captureUnsynced()
	if err != nil {
		return err
	}
	p, err := m.syncer.syncUnsynced(t)
	if err != nil {
		return err
	}
	l.journal.participant.SetPoint(p)
	return nil
}

// unsynced is the end of the log at one instant, which can be synced while appends continue.
type unsynced struct {
	view     *view
	point    wal.Point
	snapshot bool // there may be a producer snapshot at the point
}

func (w *writer) captureUnsynced() (unsynced, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	// A failure takes precedence over ErrClosed: a log that failed was not synced when it was closed.
	if err := cmp.Or(w.health.failed(), w.health.err()); err != nil {
		return unsynced{}, err
	}
	v, p := w.pub.view.Load(), w.pub.point()
	if err := w.snapshots.refresh(w.producers, v, p.Offset); err != nil {
		return unsynced{}, w.health.fail("write producer snapshot", err)
	}
	s := v.active()
	p.OffsetEntries, p.TimeEntries = s.offsets.buffer.Load().flushed, s.times.buffer.Load().flushed
	return unsynced{view: v, point: p, snapshot: w.snapshots.mid.offset == p.Offset}, nil
}
