package share

import (
	"context"
	"time"

	"github.com/quorate/quorate/core/coordinator/share/deadletter"
	"github.com/quorate/quorate/core/coordinator/share/statestore"
	"github.com/quorate/quorate/core/sleep"
)

const (
	// courierRanges bounds the ranges of one write. That many dead letters fill about half a batch.
	courierRanges = 2000
	// maxCourierBackoff is the longest pause between two attempts.
	maxCourierBackoff = 2 * time.Second
	// obstacleGrace is how long writes may fail before that is reported. It covers an election or a download.
	obstacleGrace = time.Second
)

// courier is the goroutine that writes the dead letters of a queue, in the order of their offsets, and then finishes
// their records. It runs while the queue has records that are archiving. The group's mutex guards its fields.
type courier struct {
	queue *queue

	obstacle     *deadletter.Obstacle // of the last attempt, or nil
	failingSince time.Time
	checked      time.Time // when it last made sure that the queue has its lease
}

// startCourier starts the queue's courier, unless it runs. The caller holds the group's mutex.
func (q *queue) startCourier() {
	if q.courier != nil {
		return
	}
	if c := (&courier{queue: q, checked: time.Now()}); q.group.m.start(q.group, c.run) {
		q.courier = c
	}
}

func (c *courier) run(ctx context.Context) {
	g, backoff := c.queue.group, firstBackoff
	for ctx.Err() == nil {
		due, verdicts, ok := c.next()
		if !ok {
			return
		}
		// Until a rejection is stored, another leader could deliver its record again.
		if g.await(ctx, verdicts, time.Now().Add(saveWait)) != nil {
			continue
		}
		end, obstacle := g.m.cfg.DeadLetters.Write(ctx, due)
		if obstacle == nil {
			c.finish(due.Ranges, end)
			backoff = firstBackoff
			continue
		}
		if c.fail(obstacle) && ctx.Err() == nil {
			c.warn(obstacle)
		}
		sleep.For(ctx, backoff)
		backoff = min(2*backoff, maxCourierBackoff)
	}
}

// next returns the dead letters to write and the change that has to be stored first, or false if the courier has to end.
func (c *courier) next() (due deadletter.Due, verdicts change, ok bool) {
	q, g := c.queue, c.queue.group
	g.mu.Lock()
	defer g.mu.Unlock()
	if current, _ := g.leading(q.key, false); current != q { // the next leader continues
		return due, verdicts, false
	}
	due = deadletter.Due{Group: g.id, Key: q.key, Log: q.source, LeaderEpoch: q.epoch}
	for _, r := range q.window.runs {
		if r.state == archiving && len(due.Ranges) < courierRanges {
			due.Ranges = append(due.Ranges, statestore.Range{First: r.first, Last: r.last, Deliveries: r.deliveries, Reason: r.reason})
		}
	}
	if len(due.Ranges) == 0 {
		q.courier = nil
		g.dropIfUnused(q)
		return due, verdicts, false
	}
	if c.obstacle != nil { // one letter shows whether the obstacle is gone, and costs little if its write is repeated
		due.Ranges = due.Ranges[:1]
		due.Ranges[0].Last = due.Ranges[0].First
	}
	return due, change{q, q.changes}, true
}

// finish archives the records below end, whose dead letters are written.
func (c *courier) finish(ranges []statestore.Range, end int64) {
	q, g := c.queue, c.queue.group
	g.mu.Lock()
	defer g.mu.Unlock()
	if c.obstacle = nil; q.err != nil {
		return
	}
	for _, r := range ranges {
		q.window.change(r.First, min(r.Last, end-1), (*run).finish)
	}
	q.changed()
	q.wake()
	g.startWriter()
}

// fail records an obstacle, and reports whether writes have been failing long enough to say so.
func (c *courier) fail(obstacle *deadletter.Obstacle) bool {
	q, g, now := c.queue, c.queue.group, time.Now()
	g.mu.Lock()
	defer g.mu.Unlock()
	if c.obstacle == nil {
		c.failingSince = now
	}
	c.obstacle = obstacle
	if q.err == nil && now.Sub(c.checked) > absence { // only a save reveals that the offsets were reset or deleted
		c.checked = now
		q.changed()
		g.startWriter()
	}
	return c.isBlocked(now)
}

func (c *courier) isBlocked(now time.Time) bool {
	return c.obstacle != nil && now.Sub(c.failingSince) >= obstacleGrace
}

func (c *courier) warn(o *deadletter.Obstacle) {
	g := c.queue.group
	if log, ok := g.m.quiet.Allow(g.m.log, o.Topic); ok {
		log.Warn("cannot write dead letters; their records wait", "group", g.id, "topic", o.Topic, "cause", o.Cause, "detail", o.Detail)
	}
}
