package wal

import (
	"context"
	"errors"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"
)

// Checkpoint frees the ring files that are full, if there are any.
func (c *Committer) Checkpoint() error {
	full, _ := c.ring.Full()
	if full == 0 {
		return nil
	}
	return c.checkpoint(full)
}

// checkpoint syncs every log that has frames in files up to through, and frees those
// files. An error is final: a log that cannot be synced has lost what was written.
//
// One at a time: logs that another checkpoint has taken count as clean while it still
// syncs them, so the one that overtakes it would free their frames too early.
func (c *Committer) checkpoint(through uint64) error {
	c.checkpointing <- struct{}{}
	defer func() { <-c.checkpointing }()
	if err := c.failed(); err != nil {
		return err
	}
	if err := c.syncLogs(c.takeDirty(through)); err != nil {
		return c.fail("checkpoint", err)
	}
	if err := c.savePoints(through); err != nil {
		return c.fail("checkpoint", err)
	}
	c.metrics.checkpoints.Inc()
	c.mu.Lock()
	defer c.mu.Unlock()
	for o, file := range c.owners {
		if file <= through {
			delete(c.owners, o)
		}
	}
	c.blocked = c.full()
	c.room.Broadcast()
	return nil
}

// checkpointAll commits what is queued, and frees all files. Nobody may append meanwhile.
func (c *Committer) CheckpointAll() error {
	if err := c.Commit(); err != nil {
		return err
	}
	return c.checkpoint(c.ring.Current())
}

// calmParallel is how many logs a checkpoint that has time syncs at once: what the device
// has before it is what the commit log's own syncs, and so clients, wait for.
const calmParallel = 2

// syncLogs makes durable what is in the logs' files: few at a time while the ring has
// room, SyncParallel once a checkpoint is urgent, which may be halfway.
func (c *Committer) syncLogs(logs []*Participant) error {
	all := int64(c.cfg.SyncParallel)
	shares := semaphore.NewWeighted(all)
	g, ctx := errgroup.WithContext(context.Background())
	for _, l := range logs {
		share := int64(1)
		if !c.urgent() {
			share = max(1, all/calmParallel)
		}
		if err := shares.Acquire(ctx, share); err != nil {
			break // a log could not be synced
		}
		g.Go(func() error {
			defer shares.Release(share)
			if err := l.hooks.Checkpoint(); err != nil && !errors.Is(err, ErrClosed) {
				return err
			}
			return nil
		})
	}
	return g.Wait()
}

// urgent tells if a checkpoint must free files soon, lest appends wait, or because they do.
func (c *Committer) urgent() bool {
	_, size := c.ring.Full()
	return size >= c.cfg.SizeBytes/2 || c.full()
}

// full tells if appends must wait until a checkpoint has freed files. Without one that it
// could free they never do: a single round may be larger than SizeBytes, and its file can
// be freed only once another one is written.
func (c *Committer) full() bool {
	full, _ := c.ring.Full()
	return full != 0 && c.ring.Used() >= c.cfg.SizeBytes
}

// takeDirty returns the logs with frames in files up to through. From here on they
// count as clean: a frame that is committed while they are synced makes them dirty.
func (c *Committer) takeDirty(through uint64) (taken []*Participant) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.dirty = slices.DeleteFunc(c.dirty, func(l *Participant) bool {
		if l.dirtySince > through {
			return false
		}
		l.dirtySince = 0
		taken = append(taken, l)
		return true
	})
	return taken
}

// savePoints makes the recovery points durable, and that files up to through are not
// needed.
func (c *Committer) savePoints(through uint64) error {
	c.saving.Lock()
	defer c.saving.Unlock()
	c.mu.Lock()
	state, deleted := encodePoints(c.points), slices.Collect(maps.Keys(c.deleted))
	c.mu.Unlock()
	if len(deleted) > 0 { // durably, before their frames go: half a log must not come back
		if err := c.fsys.SyncDir(c.cfg.DataDir); err != nil {
			return err
		}
	}
	if err := c.ring.Checkpoint(through, state); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, o := range deleted {
		delete(c.deleted, o)
	}
	return nil
}

// SavePoints makes durable where the recovery of each open log begins. Call it once
// logs were opened, so that the next start need not read all of their last segments.
func (c *Committer) SavePoints() error {
	if err := c.Err(); err != nil {
		return err
	}
	if err := c.savePoints(0); err != nil {
		return c.fail("checkpoint", err)
	}
	return nil
}
