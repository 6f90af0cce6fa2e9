package cluster

import (
	"context"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/sleep"
)

const (
	// longestFreeze allows for an election in the old log, a new controller's whole limit, and an
	// election in the new log.
	longestFreeze = 2*slowestElection + freezeTimeout + 2*slowestElection + time.Second
	// aftermath is how long after a freeze or a fault a broker may be fenced because of it.
	aftermath = 2500 * time.Millisecond
)

// freeze is the time from a switch's second step until it begins or is given up.
type freeze struct{ began, ended time.Time }

func (f freeze) lasts() bool { return f.began.After(f.ended) }

// auditSwitch checks one entry's effect on switches and on the brokers' sessions.
func (a *auditor) auditSwitch(before, after *metadata.Image) {
	was, is, now := before.Switch, after.Switch, time.Now()
	if was.Step != is.Step {
		a.c.trace.add("metadata", anyPartition, "position %d, term %d: step %d of the switch from %s to %s@%d", after.Index, after.Term, is.Step, is.From, is.To, is.Highest)
	}
	switch {
	case was.Step == is.Step:
	case is.Step == metadata.Frozen:
		a.freeze.began = now
	case was.Frozen() && !is.Frozen():
		a.freeze.ended = now
	case is.Step == metadata.Prepared && is.Failures > 0 && now.Sub(a.aborted) < retryPause:
		a.c.history.violate(badBackendFails, anyPartition, "a switch is repeated %v after it was given up", now.Sub(a.aborted))
	}
	if was.Step != metadata.NoSwitch && is.Step == metadata.NoSwitch {
		a.aborted = now
	}
	for _, m := range a.c.all() {
		old, known := before.Broker(int32(m.host))
		b, _ := after.Broker(int32(m.host))
		if known && !old.Fenced && b.Fenced && now.Sub(a.freeze.ended) < aftermath && m.disturbed.over().Add(aftermath).Before(a.freeze.began) {
			a.c.history.violate(freezesFenceNone, anyPartition, "%v is fenced %v after a freeze, although no fault affected it", m, now.Sub(a.freeze.ended))
		}
	}
}

// watchFreezes checks their duration until ctx ends. Only the time with a healthy majority counts.
func (a *auditor) watchFreezes(ctx context.Context) {
	for sleep.For(ctx, 250*time.Millisecond) {
		a.mu.Lock()
		f := a.freeze
		a.mu.Unlock()
		if f.lasts() && min(time.Since(f.began), time.Since(a.c.outage.over())) > longestFreeze {
			a.c.history.violate(freezesEnd, anyPartition, "the metadata has been frozen for %v", time.Since(f.began))
		}
	}
}
