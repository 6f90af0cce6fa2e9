package wal

import (
	"runtime"
	"sync"
	"time"

	"github.com/quorate/quorate/core/storage/wal/ring"
)

// roundWriter is the state of the goroutine that writes to the ring.
type roundWriter struct {
	mu      sync.Mutex // held for a whole commitQueue; guards the other fields
	current round
	limit   roundLimit
}

// An urgency says when a frame needs its round.
type urgency int

const (
	immediate urgency = iota
	deferred          // see Reservation.DeferSync
	whenDue           // a lazy append: within SyncInterval
)

// add queues a frame, whose batches are already counted in space.reserved.
func (c *Committer) add(f ring.Frame, end commitEnd, u urgency) {
	c.mu.Lock()
	slot := c.queue.add(f, end, u, c.cfg.PartBytes)
	if u == whenDue && c.queue.bytes >= c.lazy.bytes.Load() || len(c.space.applicants) > 0 {
		u = immediate
	}
	c.mu.Unlock()
	slot.Fill()
	switch u {
	case immediate:
		c.deferral.requestRound()
	case deferred:
		c.deferral.add()
	case whenDue:
		kick(c.wake.roundSoon)
	}
}

// Commit makes all appends so far durable. An error is permanent.
func (c *Committer) Commit() error {
	c.drainAll()
	return c.commitQueue()
}

// commitQueue makes the queued frames durable.
func (c *Committer) commitQueue() error {
	c.rounds.mu.Lock()
	defer c.rounds.mu.Unlock()
	c.mu.Lock()
	parts, err := len(c.queue.parts), c.err()
	c.mu.Unlock()
	for first := true; err == nil && parts > 0; first = false {
		if !first {
			runtime.Gosched() // as in runRounds
		}
		var done int
		c.progress.mark(committing, true)
		done, err = c.runRound()
		c.progress.mark(committing, false)
		parts -= done
	}
	return err
}

// runRound commits the oldest parts and returns their number. The caller holds rounds.mu.
func (c *Committer) runRound() (parts int, err error) {
	r := &c.rounds.current
	c.mu.Lock()
	if err = c.err(); err == nil {
		c.queue.take(r, c.rounds.limit.bytes)
	}
	c.mu.Unlock()
	if err != nil {
		return 0, err
	}
	began := time.Now()
	if err := c.ring.Commit(r.frames...); err != nil {
		return 0, c.fail("commit", err)
	}
	c.metrics.committed(r, time.Since(began))
	writing, syncing := c.ring.Took()
	c.rounds.limit.observe(r.bytes, writing, syncing)
	parts = len(r.parts)
	c.publish(r)
	return parts, nil
}

// publish announces the result of a round and recycles it.
func (c *Committer) publish(r *round) {
	file := c.ring.Current()
	for _, p := range r.parts {
		for _, e := range p.ends {
			if e.end >= 0 {
				e.log.hooks.Committed(e.end)
			}
		}
	}
	c.mu.Lock()
	for _, p := range r.parts {
		for _, e := range p.ends {
			c.note(e.log, file)
			c.notify(e.log)
		}
	}
	c.space.reserved -= r.copied + r.inPlace
	c.space.ringFull = c.full()
	c.progress.mark(awaitingRoom, c.space.ringFull)
	c.wakeAll()
	r.recycle()
	c.mu.Unlock()
	if c.ring.NeedsFile() {
		kick(c.wake.files)
	}
	if full, _ := c.ring.Full(); full != 0 {
		kick(c.wake.checkpoints)
	}
}

// note records that file holds a frame of l. A log that is still being opened has nothing to sync. The
// caller holds mu.
func (c *Committer) note(l *Participant, file uint64) {
	if l.framesIn != file {
		l.framesIn = file
		c.logs.lastFile[l.owner] = file
	}
	if l.attached && l.dirtySince == 0 {
		l.dirtySince = file
		c.logs.dirty = append(c.logs.dirty, l)
	}
}

// notify queues the logs for the notifier. The caller holds mu.
func (c *Committer) notify(logs ...*Participant) {
	for _, l := range logs {
		if l.attached && !l.notifying {
			l.notifying = true
			c.toNotify = append(c.toNotify, l)
		}
	}
	if len(c.toNotify) > 0 {
		kick(c.wake.notifier)
	}
}

// nextRound returns a channel that is closed when a round next ends or the committer stops.
func (c *Committer) nextRound() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err() != nil {
		return closedChannel
	}
	if c.roundEnded == nil {
		c.roundEnded = make(chan struct{})
	}
	return c.roundEnded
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
