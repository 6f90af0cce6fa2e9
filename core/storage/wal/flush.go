package wal

import (
	"context"
	"slices"
	"strings"
	"time"
)

// Logs that bypass the commit log are still synced periodically. This detects failed writes early and
// bounds what recovery has to rewrite.

// runFlushes calls FlushLogs every FlushInterval.
func (c *Committer) runFlushes(ctx context.Context) {
	tick := time.NewTicker(c.cfg.FlushInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		_ = c.FlushLogs() // every log is notified of an error
	}
}

// FlushLogs syncs the logs that have records covered by neither a recovery point nor the commit log,
// and saves their new points.
func (c *Committer) FlushLogs() error {
	if err := c.failed(); err != nil {
		return err
	}
	logs := c.unflushed()
	if len(logs) == 0 {
		return nil
	}
	if err := c.syncLogs(logs); err != nil {
		return c.fail("flush logs", err)
	}
	if err := c.savePoints(0); err != nil {
		return c.fail("flush logs", err)
	}
	return nil
}

// unflushed returns the logs that have bypassed the commit log since their recovery point, or lost
// their point in a truncation. They are sorted to keep tests repeatable.
func (c *Committer) unflushed() (logs []*Participant) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for l := range c.logs.open {
		p, hasPoint := c.logs.points[l.owner]
		if !hasPoint || l.hooks.Bypassed(p.Durable) {
			logs = append(logs, l)
		}
	}
	slices.SortFunc(logs, func(a, b *Participant) int { return strings.Compare(a.dir, b.dir) })
	return logs
}
