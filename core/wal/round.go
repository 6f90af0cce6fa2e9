package wal

import (
	"time"

	"github.com/quorate/quorate/core/wal/ring"
)

// commitQueue is what the next round commits.
type commitQueue struct {
	round ring.Round
	ends  []commitEnd // one for each frame
	bytes int64       // total payload size
}

// commitEnd is what a frame makes durable.
type commitEnd struct {
	log *Participant
	end int64 // -1 for a barrier
}

// add queues a frame that makes l durable up to end. unreserved is the part of its payload that no
// reservation covers.
func (c *Committer) add(l *Participant, f ring.Frame, end int64, unreserved int, lazy bool) {
	c.mu.Lock()
	c.queued += int64(unreserved)
	slot := c.queue.round.Reserve(f)
	c.queue.ends = append(c.queue.ends, commitEnd{l, end})
	c.queue.bytes += int64(len(f.Payload))
	lazy = lazy && c.queue.bytes < c.cfg.SyncIntervalBytes
	c.mu.Unlock()
	slot.Fill()
	if lazy {
		kick(c.soon)
		return
	}
	kick(c.atOnce)
}

// Commit runs one round, which makes everything in the queue durable. An error is permanent.
func (c *Committer) Commit() error {
	c.turn.Lock()
	defer c.turn.Unlock()
	c.mu.Lock()
	if err := c.err(); err != nil {
		c.mu.Unlock()
		return err
	}
	q := c.queue
	if len(q.ends) == 0 {
		c.mu.Unlock()
		return nil
	}
	c.queue, c.spare = c.spare, nil
	c.mu.Unlock()
	began := time.Now()
	if err := c.ring.Commit(&q.round); err != nil {
		return c.fail("commit", err)
	}
	c.metrics.committed(q, time.Since(began))
	c.publish(q)
	return nil
}

// publish announces the result of a round and recycles its queue.
func (c *Committer) publish(q *commitQueue) {
	file := c.ring.Current()
	for _, e := range q.ends {
		if e.end >= 0 {
			e.log.hooks.Committed(e.end)
		}
	}
	c.mu.Lock()
	for _, e := range q.ends {
		c.note(e.log, file)
		c.notify(e.log)
	}
	c.queued -= q.bytes
	c.blocked = c.full()
	c.wakeAll()
	q.round.Release()
	clear(q.ends)
	q.ends, q.bytes = q.ends[:0], 0
	c.spare = q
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
