package housekeeping

import (
	"context"
	"time"
)

// pressingInterval is how often retention and compaction are checked while space is short.
const pressingInterval = time.Second

// runRetention periodically deletes old segments, and expires the producers of all logs.
func (k *Keeper) runRetention(ctx context.Context) error {
	every(ctx, k.cfg.RetentionInterval, func() {
		for c := range k.cfg.Logs {
			if ctx.Err() == nil {
				c.log.ExpireProducers()
				c.Retain(ctx)
				c.owner.Review()
			}
		}
	})
	return nil
}

// runPressingRetention frees what it can while space is short. That includes an active segment that was trimmed before a
// restart, or while it was too small to matter.
func (k *Keeper) runPressingRetention(ctx context.Context) error {
	every(ctx, pressingInterval, func() {
		if !k.cfg.Pressing() {
			return
		}
		for c := range k.cfg.Logs {
			if ctx.Err() != nil || c.log.Size() == 0 {
				continue
			}
			if end := c.log.End(); end != c.released {
				c.log.ReleaseExcess()
				c.released = end
			}
			c.Retain(ctx)
			if c.log.Start() == c.log.End() {
				c.RequestTrim()
			}
		}
	})
	return nil
}

// Retain applies the log's retention policy now.
func (c *Chores) Retain(ctx context.Context) {
	policy, ok := c.owner.RetentionPolicy()
	if !ok {
		return
	}
	deleted, err := c.log.Retain(ctx, policy)
	if err != nil && ctx.Err() == nil {
		c.owner.Failed("delete old segments of", err)
		return
	}
	if deleted > 0 {
		c.owner.Expired()
		c.logger.Debug("deleted old segments", "segments", deleted, "start", c.log.Start())
	}
}

// RequestTrim schedules the removal of the segments that lie before the log's start.
func (c *Chores) RequestTrim() {
	if !c.trimming.Swap(true) {
		c.keeper.trims.push(c)
	}
}

func (k *Keeper) runTrims(ctx context.Context) error {
	for c, ok := k.trims.next(ctx); ok; c, ok = k.trims.next(ctx) {
		c.trimming.Store(false)
		if !c.owner.InUse() {
			continue
		}
		if err := c.log.RemoveBelowStart(ctx); err != nil && ctx.Err() == nil {
			c.owner.Failed("delete old segments of", err)
		}
	}
	return nil
}
