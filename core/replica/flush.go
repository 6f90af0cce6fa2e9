package replica

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/core/log"
)

// flusher is the part of a Partition that requests explicit syncs: for a new leader, and for
// flush.messages and flush.ms. Ordinary acknowledgements rely on the commit log instead.
type flusher struct {
	*localReplica
	onSynced func(now time.Time)

	dirty, queued atomic.Bool  // a sync is wanted; the syncer has this flusher queued or running
	watched       atomic.Bool  // it is in Manager.unflushed
	flushed       atomic.Int64 // the log's end when flush.messages last triggered a sync
	unflushed     unflushed    // owned by runFlush
}

// flushInterval is the resolution of flush.ms.
const flushInterval = 100 * time.Millisecond

// runFlush syncs logs that acknowledge from the page cache. It does so after flush.ms, and after a
// roll so that recovery scans at most one segment.
func (m *Manager) runFlush(ctx context.Context) error {
	tick := time.NewTicker(flushInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		now := time.Now()
		for f := range m.unflushed.take() {
			if f.watched.Store(false); f.flushDue(now) {
				m.syncs.add(f)
			}
			if !f.unflushed.since.IsZero() {
				f.watch()
			}
		}
	}
}

// watch makes runFlush check the log until all its records are durable.
func (f *flusher) watch() {
	if !f.watched.Load() && !f.watched.Swap(true) {
		f.m.unflushed.keep(f)
	}
}

// flushDue reports whether the log is to be synced now. Only runFlush calls it.
func (f *flusher) flushDue(now time.Time) bool {
	l := f.leadership.Load()
	if l == nil || l.settings.log.Sync == log.SyncAlways || f.log.Durable() >= f.log.End() {
		f.unflushed.since = time.Time{}
		return false
	}
	if f.unflushed.since.IsZero() {
		f.unflushed.since = now
	}
	base := f.log.ActiveBase()
	rolled := l.settings.log.Sync == log.SyncOS && base != f.unflushed.base
	if !rolled && now.Sub(f.unflushed.since) < l.settings.flushAfter {
		return false
	}
	f.unflushed = unflushed{since: now, base: base}
	return true
}

// appended is called after every append. It requests a sync once flush.messages records have been appended
// since the last one.
func (f *flusher) appended(s *settings, end int64) {
	if s.log.Sync == log.SyncAlways {
		return
	}
	if f.watch(); end-f.flushed.Load() >= s.flushMessages {
		f.flushed.Store(end)
		f.m.syncs.add(f)
	}
}

// unflushed is runFlush's per-log state.
type unflushed struct {
	since time.Time // when unsynced records were first seen; zero if there are none
	base  int64     // base offset of the active segment at the last sync
}

// syncLog syncs the log up to its end and calls onSynced.
func (f *flusher) syncLog(ctx context.Context) {
	err := f.syncUpToEnd(ctx)
	switch {
	case err == nil:
		f.onSynced(time.Now())
	case ctx.Err() != nil, errors.Is(err, log.ErrClosed):
	default:
		f.fail(fmt.Errorf("sync %s: %w", f, err))
	}
}

// syncUpToEnd syncs up to the current end, and retries if a follower truncates the log meanwhile.
func (f *flusher) syncUpToEnd(ctx context.Context) error {
	for {
		end := f.log.End()
		if f.log.Durable() >= end {
			return nil
		}
		if err := f.log.Sync(ctx, end); !errors.Is(err, log.ErrOffsetOutOfRange) {
			return err
		}
	}
}
