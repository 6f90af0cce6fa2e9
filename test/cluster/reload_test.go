//go:build integration

package cluster

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// All nodes get new options for their backend at once, while it has the metadata and a topic. Nothing is lost. The test
// prints the slowest requests, beside those after the leader's plugins were killed.
//
//test:long
func TestReloadOnAllNodes(t *testing.T) {
	for _, backend := range []string{"etcd-raft", "hashicorp-raft"} {
		t.Run(backend, func(t *testing.T) {
			c := start(t, lab.Options{Backend: backend, Replication: backend, Nodes: 3})
			ctx := within(t, 3*time.Minute)
			l := startTraffic(ctx, t, c, false)
			measure := func(what string, run func()) {
				must.NoError(t, c.AwaitReplication(ctx, backend, faultTopic))
				l.records.TakeSlowest()
				l.changes.takeSlowest()
				run()
				must.NoError(t, l.records.AwaitEveryPartition(ctx))
				l.awaitProgress(ctx, t)
				t.Logf("%s: slowest acknowledgement %v, slowest change of the metadata %v", what,
					l.records.TakeSlowest().Round(time.Millisecond), l.changes.takeSlowest().Round(time.Millisecond))
			}
			for round := 1; round <= 3; round++ {
				measure("a reload", func() { reloadOptions(ctx, t, c, round) })
			}
			measure("killed plugins", func() {
				leader, err := c.AwaitController(ctx)
				must.NoError(t, err)
				must.NoError(t, leader.KillPlugin(), leader.KillTopicPlugin(backend))
			})
			l.finish(ctx, t)
		})
	}
}

// reloadOptions changes an option on all nodes, and waits until both plugins of each have started again.
func reloadOptions(ctx context.Context, t *testing.T, c *lab.Cluster, round int) {
	t.Helper()
	for _, n := range c.Nodes() {
		must.NoError(t, n.Edit(func(file map[string]any) {
			file["consensus"].(map[string]any)["options"] = map[string]any{"log_segment_bytes": (16 + round) << 20}
		}))
	}
	for _, n := range c.Nodes() {
		must.NoError(t, n.Reload(ctx))
	}
	for _, n := range c.Nodes() {
		must.NoError(t, lab.Await(ctx, "both plugins to restart", func(context.Context) (bool, string) {
			log, err := n.Log()
			renewed, started := strings.Count(log, "options or secrets have changed"), strings.Count(log, "consensus plugin started")
			return renewed == 2*round && started >= 2*round+2, fmt.Sprintf("node %d: %d renewals, %d starts (%v)", n.ID, renewed, started, err)
		}))
	}
}
