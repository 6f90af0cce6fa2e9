//go:build integration

package cluster

import (
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// A leader loses the other nodes, but keeps its clients. Nothing that it acknowledges or shows them meanwhile is lost
// when the others go on without it.
func TestLeaderIsCutOff(t *testing.T) {
	for _, backend := range backends {
		t.Run(backend, func(t *testing.T) {
			c := start(t, lab.Options{Backend: backend, Nodes: 3, Proxies: true})
			ctx := within(t, 2*time.Minute)
			inSync, carried := startFlow(ctx, t, c, "in-sync", lab.ISR), startFlow(ctx, t, c, "carried", backend)
			inSync.awaitProgress(ctx, t) // a leader without clients has nothing to get wrong
			carried.awaitProgress(ctx, t)
			leader, err := c.Leader(ctx, c.Node(1), carried.topic, 0)
			must.NoError(t, err)
			must.NoError(t, c.Isolate(leader.ID, lab.Frozen))
			must.NoError(t, leader.Others()[0].AwaitPartitions(ctx, "led by the majority", func(p lab.Partition) bool {
				return p.Leader >= 0 && int(p.Leader) != leader.ID
			}, inSync.topic, carried.topic))
			must.NoError(t, c.Heal())
			finishFlows(ctx, t, c, inSync, carried)
		})
	}
}
