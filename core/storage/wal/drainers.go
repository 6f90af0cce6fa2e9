package wal

import "slices"

// maxDrainers limits the segments that are synced at once. Syncs that overlap share the flushes of the disk's cache.
const maxDrainers = 32

// drainers tracks the goroutines that drain the logs' backlogs. They run beside the rounds, so that small appends never
// wait for the sync of another log's segment. Committer.mu guards it.
type drainers struct {
	limit   int // 0 with WithManualSteps
	running int
	due     []*Participant // have appends that no drainer has seen; oldest first
	busy    []*Participant // are being drained, and may be due again
}

// busyWithOthers reports whether some logs have a backlog, and p has none.
func (d *drainers) busyWithOthers(p *Participant) bool {
	return len(d.busy) > 0 && !slices.Contains(d.busy, p) && !slices.Contains(d.due, p)
}

// scheduleDrain has the backlog of p drained.
func (c *Committer) scheduleDrain(p *Participant) {
	c.mu.Lock()
	defer c.mu.Unlock()
	d := &c.drainers
	if c.err() != nil || slices.Contains(d.due, p) {
		return
	}
	d.due = append(d.due, p)
	if d.running < d.limit && !slices.Contains(d.busy, p) {
		d.running++
		c.workers.running.Go(c.runDrains)
	}
}

func (c *Committer) runDrains() {
	for p := c.nextDrain(nil); p != nil; p = c.nextDrain(p) {
		p.Drain()
	}
}

// nextDrain exchanges the log that a drainer has finished for another. It returns nil if the drainer must end.
func (c *Committer) nextDrain(finished *Participant) *Participant {
	c.mu.Lock()
	defer c.mu.Unlock()
	d := &c.drainers
	d.busy = slices.DeleteFunc(d.busy, func(p *Participant) bool { return p == finished })
	i := slices.IndexFunc(d.due, func(p *Participant) bool { return !slices.Contains(d.busy, p) })
	if i < 0 {
		d.running--
		return nil
	}
	p := d.due[i]
	d.due, d.busy = slices.Delete(d.due, i, i+1), append(d.busy, p)
	return p
}

// drainAll queues the frames of all appends so far.
func (c *Committer) drainAll() {
	c.mu.Lock()
	logs := slices.Concat(c.drainers.busy, c.drainers.due)
	c.mu.Unlock()
	for _, p := range logs {
		p.Drain()
	}
}
