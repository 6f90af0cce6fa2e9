//go:build integration

package cluster

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/test/must"
)

var (
	chaosTime = flag.Duration("chaos", 20*time.Second, "how long TestChaos injects faults into each backend")
	chaosSeed = flag.Uint64("seed", 0, "seed of the fault schedule of TestChaos; 0 picks a random one")
)

// TestChaos injects a seeded schedule of faults into three nodes under producer and consumer load, then repairs
// everything and checks all guarantees. One topic is on in-sync replicas, one is on the backend, and one moves between
// all mechanisms. Every third step also begins a switch of the metadata log's backend.
//
//test:long -seed=1 /etcd-raft
//test:stress -chaos=5m -seed=${SEED}
func TestChaos(t *testing.T) {
	for _, backend := range backends {
		t.Run(backend, func(t *testing.T) { chaos(t, backend) })
	}
}

func chaos(t *testing.T, backend string) {
	seed := *chaosSeed
	if seed == 0 {
		seed = uint64(time.Now().UnixNano())
	}
	var events timeline
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("repeat with -chaos %v -seed %d; timeline:\n%v", *chaosTime, seed, events)
		}
	})
	c := start(t, lab.Options{Backend: backend, Nodes: 3, Proxies: true, TopicLimits: shortLimits()})
	ctx := within(t, *chaosTime+5*time.Minute)
	flows := []*flow{startFlow(ctx, t, c, "in-sync", lab.ISR), startFlow(ctx, t, c, "carried", backend), startFlow(ctx, t, c, "moving", backend)}

	s := newSchedule(c, seed)
	for n, begun := 0, time.Now(); time.Since(begun) < *chaosTime; n++ {
		st := s.next()
		if n%4 == 1 {
			st.faults = []fault{s.leadingPluginFault(backend, "carried")}
		}
		if n%2 == 0 {
			st.faults = append([]fault{s.move("moving")}, st.faults...)
		}
		if n%3 == 0 {
			st.faults = append([]fault{s.switchBackend()}, st.faults...)
		}
		events.record(time.Now(), st)
		must.NoError(t, st.run(ctx))
		must.NoError(t, allAlive(c))
	}
	events.record(time.Now(), "all faults are repaired")
	must.NoError(t, c.Wish(ctx, c.Backend)) // ends the pause after a switch that was given up
	events.record(time.Now(), fmt.Sprint("the log is in generation ", awaitOneBackend(ctx, t, c, c.Backend).Generation))
	verifyChaos(t, c, flows)
	for _, f := range flows {
		for _, o := range f.records.Outages() {
			events.record(o.From, fmt.Sprintf("    outage of %s-%d for %v", f.topic, o.Partition, o.For.Round(time.Millisecond)))
		}
		t.Logf("%s: %d records acknowledged, longest gap %v", f.topic, f.records.Acked(), f.records.LongestGap())
	}
	t.Logf("seed %d\n%v", seed, events)
}

// shortLimits makes checkpoints frequent, and lets the longer faults of a schedule send topics back to in-sync replicas.
func shortLimits() map[string]any {
	return map[string]any{"checkpoint_interval": "500ms", "max_lag_time": "5s"}
}

// timeline records the faults injected into a cluster and their effects.
type timeline []string

func (s *timeline) record(at time.Time, what any) {
	*s = append(*s, fmt.Sprintf("%s %v", at.UTC().Format("15:04:05.000"), what))
}

// String returns the timeline in chronological order.
func (s timeline) String() string { return strings.Join(slices.Sorted(slices.Values(s)), "\n") }

// run injects the faults, waits, repairs them and pauses.
func (s step) run(ctx context.Context) error {
	var repairs []func(context.Context) error
	for _, f := range s.faults {
		repair, err := f.do(ctx)
		if err != nil {
			return fmt.Errorf("%s: %w", f.name, err)
		}
		if repair != nil {
			repairs = append(repairs, repair)
		}
	}
	sleep.For(ctx, s.hold)
	var errs []error
	for _, repair := range repairs {
		errs = append(errs, repair(ctx))
	}
	sleep.For(ctx, s.rest)
	return errors.Join(errs...)
}

// allAlive checks that every expected process is running.
func allAlive(c *lab.Cluster) error {
	for _, n := range c.Nodes() {
		if !n.Running() {
			return fmt.Errorf("node %d exited unexpectedly", n.ID)
		}
	}
	return nil
}

// verifyChaos checks that the cluster has recovered and all guarantees held.
func verifyChaos(t *testing.T, c *lab.Cluster, flows []*flow) {
	t.Helper()
	ctx := within(t, 2*time.Minute)
	for _, n := range c.Nodes() {
		must.NoError(t, n.AwaitReady(ctx))
	}
	finishFlows(ctx, t, c, flows...)
	awaitEqualMetadata(ctx, t, c)
	must.NoError(t, allAlive(c))
	must.NoError(t, pluginsAre(ctx, c, 3))
	awaitOnlyNeededPlugins(ctx, t, c)
	must.NoError(t, c.Close())
	must.NoError(t, pluginsAre(ctx, c, 0))
}

// pluginsAre waits for a number of plugin processes, orphans included. Those with which running nodes carry topics do not
// count.
func pluginsAre(ctx context.Context, c *lab.Cluster, want int) error {
	return lab.Await(ctx, fmt.Sprintf("%d plugin processes", want), func(context.Context) (bool, string) {
		pids, err := c.Plugins()
		for _, n := range c.Nodes() {
			for _, backend := range backends {
				if pid, err := n.TopicPluginPID(backend); err == nil {
					pids = slices.DeleteFunc(pids, func(other int) bool { return other == pid })
				}
			}
		}
		return err == nil && len(pids) == want, fmt.Sprint(pids, err)
	})
}
