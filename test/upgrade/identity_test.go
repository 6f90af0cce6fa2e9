//go:build integration

package upgrade

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// The backends of two released clusters with the same name would accept each other, and still do after an upgrade.
//
//test:dist
func TestUpgradedClustersHaveIdentities(t *testing.T) {
	t.Parallel()
	old := released(t, thirdRelease)
	c := cluster(t, lab.Options{Binary: current, Backend: "hashicorp-raft", Nodes: 3})
	ctx := within(t, 2*time.Minute)
	n := c.Node(3)
	runAll := func(binary string, meanwhile func()) {
		for _, n := range c.Nodes() {
			n.Binary = binary
		}
		must.NoError(t, c.Start(ctx))
		meanwhile()
		for _, n := range c.Nodes() {
			must.NoError(t, n.End())
		}
	}
	upgrade := func() {
		raiseLevel(ctx, t, c)
		for _, n := range c.Nodes() {
			awaitText(ctx, t, `"founding":"f-`, func() (string, error) {
				content, err := os.ReadFile(filepath.Join(n.DataDir(), "identity"))
				return string(content), err
			})
		}
	}
	runAll(old, func() {})
	runAll(current, upgrade)
	for _, n := range c.Nodes() {
		must.NoError(t, os.Rename(n.DataDir(), n.DataDir()+".foreign"))
	}

	t.Log("an empty founder is refused beside a released node")
	runAll(old, func() { must.NoError(t, c.CreateTopic(ctx, n, "kept", 1, 3, nil)) })
	must.NoError(t, os.Rename(n.DataDir(), n.DataDir()+".old"))
	n.Binary = current
	must.NoError(t, n.Start())
	must.NoError(t, c.Node(1).Start())
	if code, err := n.AwaitEnd(ctx); code != 78 {
		t.Fatalf("got exit code %d, %v; want 78", code, err)
	}
	must.NoError(t, c.Node(1).End())
	use := func(suffix string) {
		must.NoError(t, os.RemoveAll(n.DataDir()))
		must.NoError(t, os.RemoveAll(filepath.Join(n.DataDir()+suffix, "run"))) // sockets cannot be copied
		must.NoError(t, os.CopyFS(n.DataDir(), os.DirFS(n.DataDir()+suffix)))
	}
	use(".old")
	runAll(current, func() { must.NoError(t, c.CreateTopicOn(ctx, "only", 1, n)) })

	t.Log("below the feature level, the loss of the identity file does not count as a lost disk")
	must.NoError(t, os.Remove(filepath.Join(n.DataDir(), "identity")))
	runAll(current, func() {
		if out, errs, err := c.Run(ctx, "topic", "delete", "only", "-b", n.Client); err != nil { // the copy below lacks it
			t.Fatal(err, out, errs)
		}
		upgrade()
		must.NoError(t, n.AwaitTopic(ctx, "kept", 3))
	})

	t.Log("the other cluster's directory stops its backend when the others start")
	use(".foreign")
	must.NoError(t, n.Start())
	readiness := func() (string, error) { _, why := n.Ready(ctx); return why, nil }
	awaitText(ctx, t, "does not know of a leader", readiness)
	must.NoError(t, lab.StartNodes(ctx, n.Others()...))
	awaitText(ctx, t, "another founding", readiness)
	if pid, err := n.PluginPID(); err == nil {
		t.Errorf("the foreign node runs its backend as process %d", pid)
	}
	must.NoError(t, n.Stop(ctx))

	t.Log("a copy from before the upgrade rejoins")
	use(".old")
	must.NoError(t, lab.StartNodes(ctx, n))
	awaitText(ctx, t, "rejoining with a new one", n.Log)
	must.NoError(t, n.AwaitTopic(ctx, "kept", 3))
}

func awaitText(ctx context.Context, t *testing.T, want string, read func() (string, error)) {
	t.Helper()
	must.NoError(t, lab.Await(ctx, want, func(context.Context) (bool, string) {
		text, err := read()
		return strings.Contains(text, want), fmt.Sprint(text, err)
	}))
}
