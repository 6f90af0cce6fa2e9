//go:build integration

package upgrade

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/executable"
	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/releases"
)

// current is the binary of this version.
var current string

func TestMain(m *testing.M) { executable.Main(&current, m.Run) }

// previous returns the binary of the previous release, or skips the test loudly if the clone is too shallow to have its
// commit. The gate does not build it, so a test that calls previous belongs in the tier dist.
func previous(t *testing.T) string {
	t.Helper()
	binary, err := releases.Binary(releases.Previous, "../../bin/releases")
	if errors.Is(err, releases.ErrNoHistory) {
		t.Logf("SKIPPED, and so not tested: upgrades from %s: its commit is not in this clone: git fetch --unshallow", releases.Previous)
		t.SkipNow()
	}
	must.NoError(t, err)
	return binary
}

// cluster makes the nodes of a cluster, which end with the test, and starts none. If
// the test failed, their logs are shown.
func cluster(t *testing.T, opts lab.Options) *lab.Cluster {
	t.Helper()
	opts.Dir = t.TempDir()
	c, err := lab.New(opts)
	must.NoError(t, err)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(c.Logs(60))
		}
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	})
	return c
}

// within returns a context for a test step that should take at most d.
func within(t *testing.T, d time.Duration) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), lab.Slack*d)
	t.Cleanup(cancel)
	return ctx
}

// quorate runs a command that must succeed, and returns its output.
func quorate(ctx context.Context, t *testing.T, c *lab.Cluster, args ...string) string {
	t.Helper()
	out, errs, err := c.Run(ctx, append(args, "--bootstrap", strings.Join(c.Bootstrap(), ","))...)
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", strings.Join(args, " "), err, out, errs)
	}
	return out
}

// awaitHealthy waits as docs/operations/upgrade.md tells operators to, and returns the report.
func awaitHealthy(ctx context.Context, t *testing.T, c *lab.Cluster) string {
	t.Helper()
	return quorate(ctx, t, c, "cluster", "health", "--wait", "--timeout", "3m")
}

// stopNodes stops those of the nodes that run, one after the other.
func stopNodes(ctx context.Context, t *testing.T, nodes ...*lab.Node) {
	t.Helper()
	for _, n := range nodes {
		if n.Running() {
			must.NoError(t, n.Stop(ctx))
		}
	}
}

// stopAll stops all nodes at once. The last ones wait in vain for a controller, and so they wait together.
func stopAll(ctx context.Context, t *testing.T, c *lab.Cluster) {
	t.Helper()
	var g errgroup.Group
	for _, n := range c.Nodes() {
		g.Go(func() error { return n.Stop(ctx) })
	}
	must.NoError(t, g.Wait())
}

// restartWith stops a node if it runs, starts it with a binary, and waits until it is ready.
func restartWith(ctx context.Context, t *testing.T, n *lab.Node, binary string) {
	t.Helper()
	stopNodes(ctx, t, n)
	n.Binary = binary
	must.NoError(t, lab.StartNodes(ctx, n))
}

// lead makes a node the controller.
func lead(ctx context.Context, c *lab.Cluster, n *lab.Node) error {
	return lab.Await(ctx, fmt.Sprintf("node %d to be the controller", n.ID), func(ctx context.Context) (bool, string) {
		if id, err := c.Controller(ctx, n); err != nil || id == n.ID {
			return err == nil, fmt.Sprint(err)
		}
		out, errs, err := c.Run(ctx, "consensus", "transfer-leader", "--to", fmt.Sprint(n.ID))
		return false, fmt.Sprint(err, out, errs)
	})
}

// otherBackend returns the replicated backend that the cluster does not use.
func otherBackend(c *lab.Cluster) string {
	if c.Backend == "etcd-raft" {
		return "hashicorp-raft"
	}
	return "etcd-raft"
}

func topicsOn(ctx context.Context, n *lab.Node) (kadm.TopicDetails, error) {
	client, err := lab.Client(n.Client)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	return kadm.NewClient(client).ListTopics(ctx)
}

func wantNothingAside(ctx context.Context, t *testing.T, c *lab.Cluster) {
	t.Helper()
	if list := quorate(ctx, t, c, "aside", "list", "-o", "json"); strings.TrimSpace(list) != "[]" {
		t.Errorf("the upgrade has set records aside: %s", list)
	}
}

// wantLines compares two sets of lines.
func wantLines(t *testing.T, what string, got []string, want ...string) {
	t.Helper()
	if diff := cmp.Diff(slices.Sorted(slices.Values(want)), slices.Sorted(slices.Values(got))); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

func numbered(prefix string, count int) (values []string) {
	for n := 1; n <= count; n++ {
		values = append(values, fmt.Sprint(prefix, n))
	}
	return values
}
