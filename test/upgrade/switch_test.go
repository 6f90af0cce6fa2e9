//go:build integration

package upgrade

import (
	"context"
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// otherBackend returns the replicated backend that the cluster does not use.
func otherBackend(c *lab.Cluster) string {
	if c.Backend == "etcd-raft" {
		return "hashicorp-raft"
	}
	return "etcd-raft"
}

// awaitBlockedByLevel waits until every node names the command that would let the wished switch start.
func awaitBlockedByLevel(ctx context.Context, t *testing.T, c *lab.Cluster, running string) {
	t.Helper()
	const command = "cluster upgrade"
	for _, n := range c.Nodes() {
		s, err := n.AwaitSwitching(ctx, "why no switch starts", func(s lab.Switching) bool { return strings.Contains(s.Switch.Blocked, command) })
		must.NoError(t, err)
		if s.Name != running || s.Switch.Step != "" {
			t.Errorf("node %d shows %+v, want %s and no switch", n.ID, s, running)
		}
	}
	if out, errs, err := c.Run(ctx, "consensus", "status"); !strings.Contains(out+errs, command) {
		t.Errorf("consensus status: %v\n%s%s, want %q", err, out, errs, command)
	}
}

// refusesReleasedAfterSwitch starts the released binary on a directory that has switched, with the former and with the
// current backend in its file. It must neither revive the retired log nor begin an empty one, nor damage the directory.
func refusesReleasedAfterSwitch(ctx context.Context, t *testing.T, n *lab.Node, old, from, to string) {
	t.Helper()
	must.NoError(t, n.Stop(ctx))
	n.Binary = old
	for _, backend := range []string{from, to} {
		must.NoError(t, n.SetBackend(backend))
		must.NoError(t, n.Start())
		if code, err := n.AwaitEnd(ctx); err != nil || code == 0 {
			t.Fatalf("the released version ended with %d, %v, with the backend %s after a switch", code, err, backend)
		}
	}
	n.Binary = current
	must.NoError(t, lab.StartNodes(ctx, n))
	must.NoError(t, n.AwaitTopic(ctx, topicName, 3))
}
