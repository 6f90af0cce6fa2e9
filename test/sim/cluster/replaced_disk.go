package cluster

import (
	"context"
	"slices"
	"time"

	"github.com/quorate/quorate/core/sleep"
)

// loseDisk strikes at most once in a run, because the cluster survives the loss of only one disk at a time.
var loseDisk = faultKind{"BROKER loses power for TIME, and then its disk", oneMachine, func(m *machine, d time.Duration) {
	m.doomed.Store(true)
	m.cutPower(d)
}}

// replaceDisk waits until the cluster has noticed that the broker is gone, and then erases everything. It spares
// the disk of a partition's only candidate: the cluster would wait for an operator to give up its records.
func (m *machine) replaceDisk(ctx context.Context) {
	id := int32(m.host)
	for b, _ := m.c.auditor.newest().Broker(id); !b.Fenced; b, _ = m.c.auditor.newest().Broker(id) {
		m.c.faulty.extend(2 * heartbeat)
		m.c.outage.extend(2 * heartbeat)
		if !sleep.For(ctx, heartbeat) {
			return
		}
	}
	for _, p := range allPartitions(m.c.auditor.newest()) {
		if !p.OnLoglet() && slices.Equal(p.Candidates(), []int32{id}) {
			m.c.trace.add("FAULT", anyPartition, "%v keeps its disk, because it is the only candidate of %v", m, p)
			return
		}
	}
	m.c.trace.add("FAULT", anyPartition, "%v has a new disk", m)
	m.mountVolume(volume{})
	m.cfg.Cluster.Join = true
}
