package wal

import (
	"math"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
)

// Lazy appends are already in their segments. If a log has many of them in the queue, syncing it in place
// costs less than writing them again (ADR 0017).

// takeBacklog moves the queue into c.backlog. The caller holds turn and mu.
func (c *Committer) takeBacklog() {
	select {
	case <-c.atOnce: // this Commit serves the request; another would cut the next backlog short
	default:
	}
	c.backlog.parts = c.queue.takeAll()
}

// commitBacklog syncs the busy logs of c.backlog in place, and commits what remains. The caller holds turn.
func (c *Committer) commitBacklog() error {
	b, began := &c.backlog, time.Now()
	defer b.reset()
	var busy []*share
	if c.inPlace.prefersInPlace() {
		busy = b.busy(c.inPlace.least)
	}
	saved, err := c.syncInPlace(busy)
	if err != nil {
		return c.fail("sync a partition", err)
	}
	most := math.MaxInt
	if saved > 0 {
		c.metrics.inPlaceBytes.Add(float64(saved))
		c.ring.Charge(saved) // recovery reads these bytes too, so they must bring the next checkpoint closer
		b.thin(c.cfg.PartBytes)
		most = len(b.parts) // later parts belong to the next backlog
	}
	c.mu.Lock()
	c.queue.putBack(b.parts)
	c.mu.Unlock()
	written, err := c.commitParts(len(b.parts), most)
	c.inPlace.observe(saved+written, time.Since(began), saved > 0)
	return err
}

// syncInPlace syncs the logs of these shares, marks them, and returns their spare bytes. It skips a log that
// is busy with other file operations, and all that remain once the time is up or a producer needs a round.
func (c *Committer) syncInPlace(shares []*share) (int64, error) {
	var g errgroup.Group
	var saved atomic.Int64
	g.SetLimit(min(calmParallel, c.cfg.SyncParallel))
	began := time.Now()
	for _, s := range shares {
		g.Go(func() (err error) {
			if c.inPlace.overdue(began) || !c.queueIsLazy() {
				return nil
			}
			start := time.Now()
			if s.synced, err = s.log.hooks.TrySync(); s.synced {
				c.metrics.latency.Observe(time.Since(start).Seconds())
				c.unreserve(int(s.spare)) // at once, so that an append need not wait for the other logs
				saved.Add(s.spare)
			}
			return err
		})
	}
	err := g.Wait()
	return saved.Load(), err
}

func (c *Committer) queueIsLazy() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.queue.lazy()
}
