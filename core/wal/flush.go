package wal

import (
	"context"
	"slices"
	"strings"
	"time"
)

// Logs of SyncOS have no frames in the commit log, so nothing but their files has what was
// appended. They are synced now and then all the same: a write that the kernel could not do is
// found out while little depends on it, and the next start knows what it need not write again.

// runFlushes syncs logs of SyncOS every FlushInterval.
func (c *Committer) runFlushes(ctx context.Context) {
	tick := time.NewTicker(c.cfg.FlushInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		_ = c.FlushLogs() // an error is final, and told to every log
	}
}

// flushLogs syncs the logs whose recovery would begin before what the commit log has of them,
// and makes it durable where it begins now.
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

// unflushed returns the logs of SyncOS that were appended to since their point, and those that
// have none since they were truncated. They have an order, so that tests repeat.
func (c *Committer) unflushed() (logs []*Participant) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for l := range c.logs {
		p, pointed := c.points[l.owner]
		if !pointed || l.hooks.Bypassed(p.Durable) {
			logs = append(logs, l)
		}
	}
	slices.SortFunc(logs, func(a, b *Participant) int { return strings.Compare(a.dir, b.dir) })
	return logs
}
