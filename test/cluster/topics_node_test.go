//go:build integration

package cluster

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/node/snapshotfile"
	"github.com/quorate/quorate/test/must"
)

// onEachBackend creates a topic for each backend, named after it, and returns workloads on them.
func onEachBackend(ctx context.Context, t *testing.T, c *lab.Cluster) (loads []*lab.Workload) {
	t.Helper()
	for _, backend := range backends {
		loads = append(loads, filledTopic(ctx, t, c, backend, c.Nodes()...))
		must.NoError(t, c.Move(ctx, backend, backend))
	}
	return loads
}

//test:long
func TestTopicsRenewCertificates(t *testing.T) {
	c := start(t, lab.Options{Backend: backends[0], Nodes: 3, ClusterTLS: true})
	ctx, certs := within(t, time.Minute), c.Certificates()
	must.NoError(t, certs.Issue("outsider"))
	onEachBackend(ctx, t, c)
	file := filepath.Join(c.Dir, "metadata.qa")
	savedOnLoglets(ctx, t, c, file, backends...)
	img, err := snapshotfile.Read(file)
	must.NoError(t, err)

	rotate(ctx, t, c, "a second authority", certs.AddAuthority)
	rotate(ctx, t, c, "new certificates", c.Renew)
	rotate(ctx, t, c, "the first authority is dropped", certs.DropAuthorities)
	must.NoError(t, certs.Issue("visitor"))
	for l := range img.Loglets() {
		for _, m := range l.Members {
			must.NoError(t, lab.Await(ctx, fmt.Sprintf("%s on node %d to use the new files", l.Backend, m.BrokerID), func(context.Context) (bool, string) {
				cert, err := certs.Shown(m.Address, "visitor")
				if err != nil || !certs.SignedByNewest(cert) {
					return false, fmt.Sprint("the old certificate, ", err)
				}
				refused, err := certs.Refused(m.Address, "outsider")
				return refused, fmt.Sprint("the old authority, ", err)
			}))
		}
	}
}

// A node on solo has no peer address, and runs a process for topics only while it needs one.
func TestTopicsBesideSolo(t *testing.T) {
	c := start(t, lab.Options{Backend: "solo", Nodes: 1})
	ctx, n := within(t, time.Minute), c.Node(1)
	awaitPlugins := func(want int) {
		t.Helper()
		must.NoError(t, lab.Await(ctx, fmt.Sprint(want, " plugins"), func(context.Context) (bool, string) {
			pids, err := n.PluginPIDs()
			return err == nil && len(pids) == want, fmt.Sprint(pids, err)
		}))
	}
	awaitPlugins(1)
	loads := onEachBackend(ctx, t, c)
	must.NoError(t, n.Stop(ctx))
	must.NoError(t, c.Start(ctx))
	awaitPlugins(3)
	for i, backend := range backends {
		must.NoError(t, c.AwaitReplication(ctx, backend, backend))
		must.NoError(t, loads[i].Verify(ctx, n.Client))
	}

	must.NoError(t, c.Move(ctx, lab.ISR, backends...))
	awaitPlugins(1)
	must.NoError(t, lab.Await(ctx, "the directories for topics to be removed", func(context.Context) (bool, string) {
		left, err := os.ReadDir(filepath.Join(n.DataDir(), "consensus"))
		return len(left) == 1, fmt.Sprint(left, err)
	}))
}
