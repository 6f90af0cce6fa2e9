package log

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/quorate/quorate/core/log/compaction"
)

// CleanStats summarizes a compaction.
type CleanStats struct {
	compaction.Stats
	Segments int           // number of segments replaced
	Took     time.Duration // includes the time spent in Throttle
	Clean    int64         // offset before which everything is compacted now
}

// errAbandoned means that the segments being compacted were deleted or truncated.
var errAbandoned = errors.New("the log changed during compaction")

// Clean compacts the sealed segments that p allows. It keeps the newest record of each key, and
// tombstones for a limited time. Offsets and order do not change, and reads and appends continue. Each
// new segment replaces its sources atomically and durably.
//
// One Clean runs at a time. Close, Delete and ctx interrupt it, leaving the log partly compacted. If
// its segments are deleted or truncated meanwhile, it stops without an error. ErrFailed is permanent;
// other errors (*CorruptError, an unreadable batch, a full disk) leave the log usable.
func (l *Log) Clean(ctx context.Context, p CleanPolicy) (stats CleanStats, err error) {
	ctx, leave := l.compaction.enter(ctx)
	defer leave()
	began := time.Now()
	var c *cleaning
	err = l.maintain(func() (err error) {
		c, err = l.pruner.beginCleaning(l.reader, p)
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

// compact runs c without a lock and installs each replacement under mu.
func (l *Log) compact(ctx context.Context, c *cleaning, stats *CleanStats) error {
	stats.Clean = c.clean
	if err := c.collect(ctx); err != nil {
		return err
	}
	for _, g := range c.groups() {
		r, err := c.replacementFor(ctx, g)
		if err != nil {
			return err
		}
		if r == nil {
			continue
		}
		err = l.maintain(func() error { return l.pruner.install(c, r) })
		if err = errors.Join(err, r.close()); err != nil {
			return err
		}
		stats.Segments += len(r.old)
	}
	return l.maintain(func() error {
		if err := l.pruner.finishCleaning(c); err != nil {
			return err
		}
		stats.Clean = l.syncer.checkpoint.Clean
		return nil
	})
}

// compactionSlot admits one compaction at a time and lets Close and Discard interrupt it.
type compactionSlot struct {
	occupied sync.Mutex // held for a whole compaction

	mu     sync.Mutex
	cancel context.CancelCauseFunc // interrupts the running compaction; nil if there is none
	closed bool
}

// enter waits for the slot. The returned context is canceled with ErrClosed when the slot is shut.
func (s *compactionSlot) enter(ctx context.Context) (_ context.Context, leave func()) {
	s.occupied.Lock()
	ctx, cancel := context.WithCancelCause(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		cancel(ErrClosed)
	}
	s.cancel = cancel
	return ctx, func() {
		s.mu.Lock()
		s.cancel = nil
		s.mu.Unlock()
		cancel(nil)
		s.occupied.Unlock()
	}
}

// shut interrupts the running compaction, waits for it, and occupies the slot until leave is called.
func (s *compactionSlot) shut() (leave func()) {
	s.mu.Lock()
	s.closed = true
	if s.cancel != nil {
		s.cancel(ErrClosed)
	}
	s.mu.Unlock()
	s.occupied.Lock()
	return s.occupied.Unlock
}
