//go:build integration

package cluster

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/examples"
	"github.com/quorate/quorate/test/must"
)

const lostBackendPage = "../../docs/operations/repair.md"

// followLostBackendPage runs the page's commands for machines on a stopped cluster, and starts it. replace has pairs of a
// name on the page and the one in the cluster.
func followLostBackendPage(ctx context.Context, t *testing.T, c *lab.Cluster, replace ...string) {
	t.Helper()
	content, err := os.ReadFile(lostBackendPage)
	must.NoError(t, err)
	_, onMachines, _ := strings.Cut(string(content), "\n## Leave a backend\n")
	onMachines, _, _ = strings.Cut(onMachines, "\n### With the Helm chart\n") // test/container follows that
	blocks := examples.Blocks(lostBackendPage, strings.NewReplacer(replace...).Replace(onMachines))
	if len(blocks) != 3 {
		t.Fatalf("%s has %d blocks of commands for machines, and the test follows 3", lostBackendPage, len(blocks))
	}
	run := func(n *lab.Node, b examples.Block) error {
		cmd := exec.CommandContext(ctx, "bash", "-ec", strings.ReplaceAll(b.Script, "quorate.yaml", n.ConfigFile()))
		cmd.Dir = n.Dir
		cmd.Env = append(os.Environ(), "PATH="+filepath.Dir(binary)+":"+os.Getenv("PATH"), "QUORATE_BOOTSTRAP="+n.Client)
		out, err := cmd.CombinedOutput()
		if err != nil {
			return fmt.Errorf("node %d: %s: %w\n%s", n.ID, b.Script, err, out)
		}
		if problem := examples.Mismatch(b.Output, string(out)); n.ID == 1 && b.Output != "" && problem != "" {
			return fmt.Errorf("%s: %s:\n%s", b.Script, problem, out)
		}
		return nil
	}
	for _, b := range blocks[:2] {
		var g errgroup.Group
		for _, n := range c.Nodes() {
			g.Go(func() error { return run(n, b) })
		}
		must.NoError(t, g.Wait())
	}
	must.NoError(t, c.Start(ctx))
	must.NoError(t, run(c.Node(1), blocks[2]))
}
