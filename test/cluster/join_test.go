//go:build integration

package cluster

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// A node joins over TLS after the metadata log has been compacted. It receives a snapshot from another plugin, becomes
// a voter, takes on partitions, and keeps its data and role across a restart.
//
//test:long
func TestJoinBySnapshotOverTLS(t *testing.T) {
	for _, backend := range backends {
		t.Run(backend, func(t *testing.T) {
			c := start(t, lab.Options{Backend: backend, Nodes: 3, ClusterTLS: true, SnapshotEntries: 40, RetainEntries: 10})
			ctx := within(t, 3*time.Minute)
			must.NoError(t, c.CreateTopic(ctx, c.Node(1), "before", 4, 3, nil))
			compact(ctx, t, c, "before")

			n, err := c.Add(4, c.Node(2))
			must.NoError(t, err)
			must.NoError(t, n.Start())
			must.NoError(t, n.AwaitReady(ctx))
			replicas := awaitMembers(ctx, t, c.Nodes(), 1, 2, 3, 4)
			s, err := n.Consensus(ctx)
			must.NoError(t, err)
			if s.Replica.FirstIndex <= 1 || s.Replica.SnapshotIndex == 0 {
				t.Errorf("the new node's log starts at %d with a snapshot at %d, want it to have joined from a snapshot", s.Replica.FirstIndex, s.Replica.SnapshotIndex)
			}
			must.NoError(t, n.AwaitTopic(ctx, "before", 3))
			must.NoError(t, c.CreateTopic(ctx, n, "after", 4, 4, nil))

			must.NoError(t, n.Kill())
			must.NoError(t, n.Start())
			must.NoError(t, n.AwaitReady(ctx))
			must.NoError(t, n.AwaitTopic(ctx, "after", 4))
			if again := awaitMembers(ctx, t, c.Nodes(), 1, 2, 3, 4); again[4] != replicas[4] {
				t.Errorf("the node came back as replica %d, want %d", again[4], replicas[4])
			}
			for what, address := range map[string]string{"broker": n.Broker, "plugin": n.Raft} {
				cert, err := c.Certificates().Shown(address, "node-1")
				must.NoError(t, err)
				if cert.Subject.CommonName != "node-4" {
					t.Errorf("the %s presents the certificate of %q, want node-4", what, cert.Subject.CommonName)
				}
			}
		})
	}
}

// compact changes a topic's settings until every node has compacted its metadata log.
func compact(ctx context.Context, t *testing.T, c *lab.Cluster, topic string) {
	t.Helper()
	client, err := lab.Client(c.Bootstrap()...)
	must.NoError(t, err)
	defer client.Close()
	adm := kadm.NewClient(client)
	for n := 0; ; n++ {
		_, err := adm.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: "retention.ms", Value: new(fmt.Sprint(86_400_000 + n))}}, topic)
		must.NoError(t, err)
		if n < 40 || n%20 != 0 {
			continue
		}
		all := true
		for _, node := range c.Nodes() {
			s, err := node.Consensus(ctx)
			must.NoError(t, err)
			all = all && s.Replica.FirstIndex > 1
		}
		if all {
			return
		}
	}
}
