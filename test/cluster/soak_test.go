//go:build integration

package cluster

import (
	"context"
	"flag"
	"fmt"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

var soakTime = flag.Duration("soak", 0, "how long TestSoak loads each backend; 0 skips it")

// TestSoak loads three nodes for a while, without a fault: no crash, no change
// of leader, no lost record.
//
//test:long -soak=60s /etcd-raft
//test:stress -soak=6m
//test:alone
func TestSoak(t *testing.T) {
	if *soakTime == 0 {
		t.Skip("-soak is not set")
	}
	forEachBackend(t, func(t *testing.T, c *lab.Cluster) {
		ctx := within(t, *soakTime+3*time.Minute)
		const topic, partitions = "soak", 12
		must.NoError(t, c.CreateTopic(ctx, c.Node(1), topic, partitions, 3, nil))
		before := leaders(ctx, t, c, topic, partitions)
		w, err := lab.StartWorkload(ctx, c.Bootstrap(), topic, partitions, 1000, 1)
		must.NoError(t, err)
		changes := 0
		for end := time.Now().Add(*soakTime); time.Now().Before(end); {
			stall := longestStall(min(soakWindow, time.Until(end)))
			after := leaders(ctx, t, c, topic, partitions)
			if after == before {
				continue
			}
			t.Logf("leaders changed; the machine's longest stall was %v:\nbefore %s\nafter  %s", stall, before, after)
			before = after
			if stall < shortLease/2 {
				changes++
			}
		}
		if changes > 1 {
			t.Errorf("leaders changed %d times without a fault", changes)
		}
		must.NoError(t, w.Stop(ctx))
		for _, n := range c.Nodes() {
			if !n.Running() {
				t.Errorf("node %d has exited", n.ID)
			}
		}
		must.NoError(t, w.Verify(ctx, c.Bootstrap()...))
		t.Logf("%d records in %v, longest gap %v", w.Acked(), *soakTime, w.LongestGap())
	})
}

// A leader rightly steps down if its machine stalls for longer than its lease, which is shortest with hashicorp-raft.
// Leader changes therefore count only in windows without a stall, and one is tolerated for stalls that this process
// misses.
const (
	soakWindow = 15 * time.Second
	shortLease = 250 * time.Millisecond
)

// longestStall waits for d and returns the longest stall of this process.
func longestStall(d time.Duration) (longest time.Duration) {
	const step = 10 * time.Millisecond
	tick := time.NewTicker(step)
	defer tick.Stop()
	last := time.Now()
	for end := last.Add(d); last.Before(end); {
		<-tick.C
		now := time.Now()
		longest = max(longest, now.Sub(last)-step)
		last = now
	}
	return longest
}

// leaders returns the leader and epoch of each partition and of the metadata log.
func leaders(ctx context.Context, t *testing.T, c *lab.Cluster, topic string, partitions int32) string {
	t.Helper()
	out, err := c.Leaders(ctx, c.Node(1), topic)
	must.NoError(t, err)
	if len(out) != int(partitions) {
		t.Fatalf("%d partitions, want %d", len(out), partitions)
	}
	controller, err := c.AwaitController(ctx)
	must.NoError(t, err)
	return fmt.Sprintf("controller %d, %v", controller.ID, out)
}
