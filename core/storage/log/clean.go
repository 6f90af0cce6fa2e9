package log

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log/compaction"
)

// CleanStats summarizes a compaction.
type CleanStats struct {
	compaction.Stats
	Segments int           // number of segments replaced
	Written  int64         // their replacements' size in bytes
	Took     time.Duration // includes the time spent in Throttle
	Clean    int64         // offset before which everything is compacted now
}

// errAbandoned means that the segments being compacted were deleted or truncated.
var errAbandoned = errors.New("the log changed during compaction")

// Clean compacts the sealed segments that p allows. It keeps the newest record of each key, and
// tombstones and transaction markers for a limited time. Offsets and order do not change, and reads and
// appends continue. Each new segment replaces its sources atomically and durably.
//
// A segment whose replacement does not fit on the disk is skipped. Clean then compacts the others as far as that is safe, and
// returns an error for which disk.IsFull holds.
//
// One Clean runs at a time. Close, Delete and ctx interrupt it, leaving the log partly compacted. If
// its segments are deleted or truncated meanwhile, it stops without an error. ErrFailed is permanent;
// other errors (*CorruptError, an unreadable batch, a full disk) leave the log usable.
func (l *Log) Clean(ctx context.Context, p CleanPolicy) (stats CleanStats, err error) {
	ctx, leave := l.compaction.enter(ctx)
	defer leave()
	began := time.Now()
	var c *cleaning
	err = l.maintain(func(m maintainer) (err error) {
		c, err = m.pruner.beginCleaning(l.reader, p)
		return err
	})
	if err != nil || c == nil {
		return stats, err
	}
	err = l.compact(ctx, c, &stats)
	switch {
	case errors.Is(err, errAbandoned), isClosed(err) && l.health.err() == nil:
		err = nil // the next compaction starts over
	case isClosed(err):
		err = l.health.err()
	}
	stats.Stats, stats.Took = c.pass.Stats(), time.Since(began)
	return stats, err
}

// compact runs c, and borrows the maintainer only to install each replacement.
func (l *Log) compact(ctx context.Context, c *cleaning, stats *CleanStats) error {
	stats.Clean = c.clean
	if err := c.collect(ctx); err != nil {
		return err
	}
	for _, g := range c.groups() {
		if err := l.compactGroup(ctx, c, g, stats); err != nil {
			return err
		}
	}
	return l.maintain(func(m maintainer) error {
		if err := m.pruner.finishCleaning(c); err != nil {
			return err
		}
		stats.Clean = m.syncer.checkpoint.Clean
		return c.skipped
	})
}

// compactGroup replaces a group. If the disk lacks the room, it tries each segment by itself, and skips those that do not fit.
func (l *Log) compactGroup(ctx context.Context, c *cleaning, g segmentGroup, stats *CleanStats) error {
	before := c.pass.Fork()
	r, size, err := c.replacementFor(ctx, g)
	switch {
	case disk.IsFull(err) && len(g.segments) == 1:
		c.pass = before
		c.skip(size, err)
		return nil
	case disk.IsFull(err):
		c.pass = before
		for i := range g.segments {
			single := segmentGroup{slices.Clip(g.segments[i : i+1]), segmentEnd(g.segments, i, g.end)}
			if err := l.compactGroup(ctx, c, single, stats); err != nil {
				return err
			}
		}
		return nil
	case err != nil || r == nil:
		return err
	}
	err = l.maintain(func(m maintainer) error { return m.pruner.install(c, r) })
	if err = errors.Join(err, r.close()); err != nil {
		return err
	}
	stats.Segments, stats.Written = stats.Segments+len(r.old), stats.Written+r.cleaned.size.Load()
	return nil
}

// compactionSlot admits one compaction at a time and lets Close and Discard interrupt it.
type compactionSlot struct{ holder atomic.Pointer[slotHolder] }

type slotHolder struct {
	interrupt context.CancelCauseFunc
	left      chan struct{}
}

// enter waits for the slot. The returned context is canceled with ErrClosed when the slot is shut.
func (s *compactionSlot) enter(ctx context.Context) (_ context.Context, leave func()) {
	return s.occupy(ctx, func(*slotHolder) {})
}

// shut interrupts the running compaction, waits for it, and occupies the slot until leave is called.
func (s *compactionSlot) shut() (leave func()) {
	_, leave = s.occupy(context.Background(), func(h *slotHolder) { h.interrupt(ErrClosed) })
	return leave
}

// occupy takes the slot. It calls beforeWait with each holder that it has to wait for.
func (s *compactionSlot) occupy(ctx context.Context, beforeWait func(*slotHolder)) (_ context.Context, leave func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	own := &slotHolder{cancel, make(chan struct{})}
	for !s.holder.CompareAndSwap(nil, own) {
		if other := s.holder.Load(); other != nil {
			beforeWait(other)
			<-other.left
		}
	}
	return ctx, func() {
		cancel(nil)
		s.holder.Store(nil)
		close(own.left)
	}
}
