package housekeeping

import (
	"context"
	"errors"
	"time"

	"github.com/quorate/quorate/core/storage/log"
)

// FlushPolicy says when a log that acknowledges from the page cache is synced. With log.SyncAlways the
// commit log makes every append durable, and the limits are ignored.
type FlushPolicy struct {
	Sync     log.SyncMode
	Messages int64         // flush.messages: the log is synced after this many records
	After    time.Duration // flush.ms: the log is synced after this long
}

// flushInterval is the resolution of FlushPolicy.After.
const flushInterval = 100 * time.Millisecond

// unflushed is runFlush's per-log state.
type unflushed struct {
	since time.Time // when unsynced records were first seen; zero if there are none
	base  int64     // base offset of the active segment at the last sync
}

// runFlush syncs logs that acknowledge from the page cache. It does so after FlushPolicy.After, and after
// a roll so that recovery scans at most one segment.
func (k *Keeper) runFlush(ctx context.Context) error {
	every(ctx, flushInterval, func() {
		now := time.Now()
		for _, c := range k.unflushed.take() {
			c.watched.Store(false)
			if c.flushDue(now) {
				c.RequestSync()
			}
			if !c.unflushed.since.IsZero() {
				c.WatchUnsynced()
			}
		}
	})
	return nil
}

// WatchUnsynced applies the flush policy until all records of the log are durable. Call it when the
// policy has changed.
func (c *Chores) WatchUnsynced() {
	if !c.watched.Load() && !c.watched.Swap(true) {
		c.keeper.unflushed.push(c)
	}
}

// flushDue reports whether the log is to be synced now. Only runFlush calls it.
func (c *Chores) flushDue(now time.Time) bool {
	policy, ok := c.owner.FlushPolicy()
	if !ok || policy.Sync == log.SyncAlways || c.log.Durable() >= c.log.End() {
		c.unflushed.since = time.Time{}
		return false
	}
	if c.unflushed.since.IsZero() {
		c.unflushed.since = now
	}
	base := c.log.ActiveBase()
	rolled := policy.Sync == log.SyncOS && base != c.unflushed.base
	if !rolled && now.Sub(c.unflushed.since) < policy.After {
		return false
	}
	c.unflushed = unflushed{since: now, base: base}
	return true
}

// Appended is called after every append. It requests a sync once policy.Messages records have been
// appended since the last one.
func (c *Chores) Appended(policy FlushPolicy, end int64) {
	if policy.Sync == log.SyncAlways {
		return
	}
	c.WatchUnsynced()
	if end-c.flushed.Load() >= policy.Messages {
		c.flushed.Store(end)
		c.RequestSync()
	}
}

// Truncated is called when the log is cut at end. Records that replace the removed ones count as new.
func (c *Chores) Truncated(end int64) { c.flushed.Store(min(c.flushed.Load(), end)) }

// Emptied is called when the log starts over at an offset.
func (c *Chores) Emptied(start int64) { c.flushed.Store(start) }

// RequestSync schedules a sync up to at least the log's current end. Requests that arrive during a sync
// share one further sync.
func (c *Chores) RequestSync() {
	c.dirty.Store(true)
	c.queueSync()
}

func (c *Chores) queueSync() {
	if c.dirty.Load() && c.syncing.CompareAndSwap(false, true) {
		c.keeper.syncs.push(c)
	}
}

// runSyncs is one of the workers that carry out RequestSync.
func (k *Keeper) runSyncs(ctx context.Context) error {
	for c, ok := k.syncs.next(ctx); ok; c, ok = k.syncs.next(ctx) {
		c.dirty.Store(false)
		c.Sync(ctx)
		c.syncing.Store(false)
		c.queueSync()
	}
	return nil
}

// Sync syncs the log up to its end now, and tells the Owner.
func (c *Chores) Sync(ctx context.Context) {
	err := c.syncUpToEnd(ctx)
	switch {
	case err == nil:
		c.owner.Synced()
	case ctx.Err() != nil, errors.Is(err, log.ErrClosed):
	default:
		c.owner.Failed("sync", err)
	}
}

// syncUpToEnd syncs up to the current end, and retries if the log is truncated meanwhile.
func (c *Chores) syncUpToEnd(ctx context.Context) error {
	for {
		end := c.log.End()
		if c.log.Durable() >= end {
			return nil
		}
		if err := c.log.Sync(ctx, end); !errors.Is(err, log.ErrOffsetOutOfRange) {
			return err
		}
	}
}
