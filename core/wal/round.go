package wal

import (
	"math"
	"time"

	"github.com/quorate/quorate/core/wal/ring"
)

// add queues a frame that makes l durable up to end. unreserved is the part of its payload that no
// reservation covers.
func (c *Committer) add(l *Participant, f ring.Frame, end int64, unreserved int, lazy bool) {
	c.mu.Lock()
	c.queued += int64(unreserved)
	limit := int64(math.MaxInt64)
	if lazy {
		limit = c.lazyLimit.bytes
	}
	slot := c.queue.add(f, commitEnd{l, end}, limit)
	lazy = lazy && c.queue.bytes < c.cfg.SyncIntervalBytes
	c.mu.Unlock()
	slot.Fill()
	if lazy {
		kick(c.soon)
		return
	}
	kick(c.atOnce)
}

// Commit makes everything in the queue durable. An error is permanent.
func (c *Committer) Commit() error {
	c.turn.Lock()
	defer c.turn.Unlock()
	c.mu.Lock()
	rounds, err := len(c.queue.rounds), c.err()
	c.mu.Unlock()
	for ; rounds > 0 && err == nil; rounds-- {
		err = c.commitOldest()
	}
	return err
}

// commitOldest runs one round. The caller holds turn.
func (c *Committer) commitOldest() error {
	c.mu.Lock()
	r, err := c.queue.take(), c.err()
	c.mu.Unlock()
	if err != nil {
		return err
	}
	began := time.Now()
	if err := c.ring.Commit(&r.frames); err != nil {
		return c.fail("commit", err)
	}
	c.metrics.committed(r, time.Since(began))
	c.publish(r)
	return nil
}

// publish announces the result of a round and recycles it.
func (c *Committer) publish(r *round) {
	file := c.ring.Current()
	for _, e := range r.ends {
		if e.end >= 0 {
			e.log.hooks.Committed(e.end)
		}
	}
	c.mu.Lock()
	for _, e := range r.ends {
		c.note(e.log, file)
		c.notify(e.log)
	}
	c.queued -= r.bytes
	writing, syncing := r.frames.Took()
	c.lazyLimit.observe(r.bytes, writing, syncing)
	c.blocked = c.full()
	c.wakeAll()
	c.queue.recycle(r)
	c.mu.Unlock()
	if c.ring.Wants() {
		kick(c.wantFiles)
	}
	if full, _ := c.ring.Full(); full != 0 {
		kick(c.wantCheckpoint)
	}
}

// note records that file holds a frame of l. A log that is still being opened has nothing to sync. The
// caller holds mu.
func (c *Committer) note(l *Participant, file uint64) {
	if l.framesIn != file {
		l.framesIn = file
		c.owners[l.owner] = file
	}
	if l.attached && l.dirtySince == 0 {
		l.dirtySince = file
		c.dirty = append(c.dirty, l)
	}
}

// notify queues the logs for the notifier. The caller holds mu.
func (c *Committer) notify(logs ...*Participant) {
	for _, l := range logs {
		if l.attached && !l.notifying {
			l.notifying = true
			c.pending = append(c.pending, l)
		}
	}
	if len(c.pending) > 0 {
		kick(c.moved)
	}
}

// nextRound returns a channel that is closed when a round next ends or the committer stops.
func (c *Committer) nextRound() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err() != nil {
		return closedChannel
	}
	if c.waiting == nil {
		c.waiting = make(chan struct{})
	}
	return c.waiting
}

var closedChannel = func() chan struct{} {
	c := make(chan struct{})
	close(c)
	return c
}()

// kick signals a channel of capacity 1 without blocking.
func kick(ch chan struct{}) {
	select {
	case ch <- struct{}{}:
	default:
	}
}
