package wal

import (
	"testing"
	"time"
)

func TestSyncIntervalIncludesTheWaitForAnEarlierRound(t *testing.T) {
	const syncTime, margin = 60 * time.Millisecond, time.Millisecond
	withSlowRing(t, syncTime, 0, func(t *testing.T, m *member, _ *slowRing) {
		m.queue(0)
		time.Sleep(m.c.cfg.SyncInterval + margin)
		m.queue(1)
		equal(t, "durable end during the first round", m.durable.Load(), 0)
		time.Sleep(m.c.cfg.SyncInterval + syncTime + margin)
		equal(t, "durable end an interval and a sync later", m.durable.Load(), 2)
	})
}
