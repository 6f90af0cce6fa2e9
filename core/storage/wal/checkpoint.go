package wal

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"
)

// checkpointLocks keep checkpoints from overlapping.
type checkpointLocks struct {
	running chan struct{} // a semaphore of size 1, held for a whole checkpoint
	saving  sync.Mutex    // held while the recovery points are written; taken before Committer.mu
}

// Checkpoint frees the ring files that are full, if there are any.
func (c *Committer) Checkpoint() error {
	full, _ := c.ring.Full()
	if full == 0 {
		return nil
	}
	return c.checkpoint(full)
}

// checkpoint syncs every log with frames in the ring files up to through, and frees those files. An
// error is permanent.
//
// Checkpoints must not overlap. A log counts as clean while it is being synced, so a second checkpoint
// would free its frames too early.
func (c *Committer) checkpoint(through uint64) error {
	c.checkpoints.running <- struct{}{}
	defer func() { <-c.checkpoints.running }()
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
	for o, file := range c.logs.lastFile {
		if file <= through {
			delete(c.logs.lastFile, o)
		}
	}
	c.space.ringFull = c.full()
	c.progress.mark(awaitingRoom, c.space.ringFull)
	c.admitApplicants()
	return nil
}

// CheckpointAll commits the queue and frees all ring files. It must not run concurrently with appends.
func (c *Committer) CheckpointAll() error {
	if err := c.Commit(); err != nil {
		return err
	}
	return c.checkpoint(c.ring.Current())
}

// calmParallel is how many logs a checkpoint syncs at once unless it is urgent. More would queue at
// the device ahead of the commit log's syncs, which clients wait for.
const calmParallel = 2

// syncLogs syncs the logs' own files. It raises its parallelism to SyncParallel as soon as the
// checkpoint becomes urgent.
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

// urgent reports whether appends are waiting for free files, or soon will be.
func (c *Committer) urgent() bool {
	_, size := c.ring.Full()
	limits, _ := c.ring.Limits()
	return size >= limits.SizeBytes/2 || c.full()
}

// full reports whether appends must wait for a checkpoint. They never wait if no file can be freed: a
// single round may exceed SizeBytes, and its file can only be freed once the next file is in use.
func (c *Committer) full() bool {
	full, _ := c.ring.Full()
	limits, _ := c.ring.Limits()
	return full != 0 && c.ring.Used() >= limits.SizeBytes
}

// takeDirty returns the logs with frames in files up to through and marks them clean. A frame
// committed during their sync marks them dirty again.
func (c *Committer) takeDirty(through uint64) (taken []*Participant) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.logs.dirty = slices.DeleteFunc(c.logs.dirty, func(l *Participant) bool {
		if l.dirtySince > through {
			return false
		}
		l.dirtySince = 0
		taken = append(taken, l)
		return true
	})
	return taken
}

// savePoints makes the recovery points durable and frees the files up to through.
func (c *Committer) savePoints(through uint64) error {
	c.checkpoints.saving.Lock()
	defer c.checkpoints.saving.Unlock()
	c.mu.Lock()
	state, deleted := encodePoints(c.logs.points), slices.Collect(maps.Keys(c.logs.deleted))
	c.mu.Unlock()
	if len(deleted) > 0 { // deletions must be durable before the frames go, or a partial log could reappear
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
		delete(c.logs.deleted, o)
	}
	return nil
}

// SavePoints makes the recovery points of all logs durable. Call it after opening logs, so that the
// next recovery need not scan their whole active segments.
func (c *Committer) SavePoints() error {
	if err := c.Err(); err != nil {
		return err
	}
	if err := c.savePoints(0); err != nil {
		return c.fail("checkpoint", err)
	}
	return nil
}
