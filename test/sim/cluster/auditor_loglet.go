package cluster

import (
	"context"
	"fmt"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/sleep"
)

// longestRetention is how long a loglet with a healthy majority may keep a batch. It allows for a
// checkpoint that a member misses, and for sealing the partitions and removing the loglet.
const longestRetention = longestCheckpoint + longestLag + 6*time.Second

// traceLoglets adds one entry's effect on the loglets to the trace.
func (a *auditor) traceLoglets(before, after *metadata.Image) {
	for l := range after.Loglets() {
		if old, _ := before.Loglet(l.ID); old != l {
			a.c.trace.add("metadata", anyPartition, "loglet %d on %s %v: %d terms, leader %d, in sync %v, %d partitions, formed %t, returning %t, ending %q",
				l.ID, l.Backend, l.Brokers(), l.Terms, l.Leader, l.InSync, l.Partitions, l.Formed, l.Returning, l.Ending)
		}
	}
	for l := range before.Loglets() {
		if _, ok := after.Loglet(l.ID); !ok {
			a.c.trace.add("metadata", anyPartition, "loglet %d is removed", l.ID)
		}
	}
}

// keptPromise reports whether the topic has named a backend in every image from a position on, and a
// partition has had replicas that suit one.
func (a *auditor) keptPromise(partition int32, from uint64) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if from >= uint64(len(a.history)) { // a new cluster has been founded meanwhile
		return false
	}
	for _, at := range a.history[from:] {
		p := at.image.Partition(a.c.topicID, partition)
		if p == nil || len(p.Replicas)-len(p.Adding) != brokers || configOf(at.image, topic).Replication() == isr {
			return false
		}
	}
	return true
}

// watchLoglets checks until ctx ends that their logs stay short, even while one member is away.
func (a *auditor) watchLoglets(ctx context.Context) {
	limit := longestRetention
	if limits := a.c.plan.moves.limits; limits != nil {
		limit += max(0, limits.MaxLagTime-longestLag) // an ordeal has the default timers
	}
	for sleep.For(ctx, time.Second) {
		if time.Since(a.c.outage.over()) <= limit {
			continue
		}
		if err := a.checkTrimmed(limit); err != nil {
			a.c.history.abort(err)
		}
	}
}

// checkTrimmed fails if a replica on a healthy machine has an older proposal that no snapshot covers.
func (a *auditor) checkTrimmed(age time.Duration) error {
	var oldest stored
	untrimmed := a.c.quorum.find(func(p *plugin) bool {
		if !p.isLoglet() || time.Since(p.m.disturbed.over()) <= age || !oldest.created.IsZero() {
			return false
		}
		for _, e := range p.dir.log[p.dir.snapshot.Index-p.dir.compacted()+1:] {
			if !e.Internal && time.Since(e.created) > age {
				oldest = e
				return true
			}
		}
		return false
	})
	for _, p := range untrimmed {
		return &violation{logletsAreTrimmed, anyPartition, fmt.Sprintf("%v has kept entry %d of %v for %v", p.m, oldest.Index, p, time.Since(oldest.created))}
	}
	return nil
}
