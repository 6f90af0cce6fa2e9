package wal

import (
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
)

// Lazy appends are already in their segments. If a log has many of them in the queue, syncing it in place
// costs less than writing them again (ADR 0017).

// thinQueue syncs the busy logs of a backlog in place, and drops all their frames but the last. It returns
// the number of parts that remain of the backlog, or 0 if it changed nothing. The caller holds turn.
func (c *Committer) thinQueue() (left int, err error) {
	least := c.inPlace.leastBytes()
	b := &c.backlog
	if b.parts = c.takeBacklog(least); b.parts == nil {
		return 0, nil
	}
	synced, err := c.syncInPlace(b.busy(least))
	if synced {
		b.thin(c.cfg.PartBytes)
		left = len(b.parts)
	}
	c.mu.Lock()
	c.queue.putBack(b.parts)
	c.mu.Unlock()
	b.reset()
	if err != nil {
		return 0, c.fail("sync a partition", err)
	}
	return left, nil
}

// takeBacklog empties the queue if it holds at least the given number of bytes, all in lazy appends.
func (c *Committer) takeBacklog(least int64) []*part {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.queue.bytes < least || !c.queue.lazy() || c.err() != nil {
		return nil
	}
	select {
	case <-c.atOnce: // this Commit serves the request; another would cut the next backlog short
	default:
	}
	return c.queue.takeAll()
}

// syncInPlace syncs the logs of these shares and marks them, and reports whether there were any. It skips
// a log that is busy with other file operations, and all that remain once the time is up.
func (c *Committer) syncInPlace(shares []*share) (bool, error) {
	var g errgroup.Group
	var synced atomic.Bool
	g.SetLimit(min(calmParallel, c.cfg.SyncParallel))
	began := time.Now()
	for _, s := range shares {
		g.Go(func() (err error) {
			if c.inPlace.overdue(began) {
				return nil
			}
			if s.synced, err = s.log.hooks.TrySync(); s.synced {
				synced.Store(true)
				c.releaseShare(s)
			}
			return err
		})
	}
	err := g.Wait()
	return synced.Load(), err
}

// releaseShare frees the queue space of a synced share at once, so that an append need not wait for the
// other logs. These bytes fill no ring file, so a flush has to limit how many of them recovery rewrites.
func (c *Committer) releaseShare(s *share) {
	c.metrics.inPlaceBytes.Add(float64(s.spare))
	c.mu.Lock()
	defer c.mu.Unlock()
	c.queued -= s.spare
	c.admitApplicants()
	s.log.syncedInPlace = true
	if c.syncedInPlace += s.spare; c.syncedInPlace >= c.cfg.SizeBytes/2 {
		kick(c.wantFlush)
	}
}
