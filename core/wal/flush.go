package wal

import (
	"context"
	"slices"
	"strings"
	"time"
)

// Logs that bypass the commit log are still synced periodically. This detects failed writes early and
// bounds what recovery has to rewrite.

// runFlushes calls FlushLogs every FlushInterval, and on request.
func (c *Committer) runFlushes(ctx context.Context) {
	tick := time.NewTicker(c.cfg.FlushInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		case <-c.wantFlush:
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
	logs := c.takeUnflushed()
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

// takeUnflushed returns the logs that have bypassed the commit log since their recovery point, were synced
// in place since the last call, or lost their point in a truncation. They are sorted to keep tests repeatable.
func (c *Committer) takeUnflushed() (logs []*Participant) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for l := range c.logs {
		p, hasPoint := c.points[l.owner]
		if !hasPoint || l.syncedInPlace || l.hooks.Bypassed(p.Durable) {
			logs = append(logs, l)
		}
		l.syncedInPlace = false
	}
	c.syncedInPlace = 0
	slices.SortFunc(logs, func(a, b *Participant) int { return strings.Compare(a.dir, b.dir) })
	return logs
}
