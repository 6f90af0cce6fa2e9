//go:build integration

package cli

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// A mirror under load loses nothing to a switch of the backend, a killed controller, a drain and a restore.
//
//test:long
func TestOperationsWhileMirroring(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), lab.Slack*time.Minute)
	defer cancel()
	source, c := startNodes(t, "solo", 1), start(t, backends[0])
	quorate := func(args ...string) {
		t.Helper()
		if out, errs, err := c.Run(ctx, args...); err != nil {
			t.Fatalf("%v: %v\n%s%s", args, err, out, errs)
		}
	}
	killAll := func() {
		for _, n := range c.Nodes() {
			must.NoError(t, n.Kill())
		}
	}
	must.NoError(t, c.SetSource("old", map[string]any{"bootstrap": source.Bootstrap(), "refresh": "500ms"}))
	killAll()
	must.NoError(t, c.Start(ctx))
	must.NoError(t, source.CreateTopic(ctx, source.Node(1), "orders", 6, 1, nil))
	producers, err := lab.StartWorkload(ctx, source.Bootstrap(), "orders", 6, 300, 2)
	must.NoError(t, err)
	copying := func(when string) {
		t.Helper()
		if err := c.AwaitCopying(ctx, "orders"); err != nil {
			t.Fatalf("%s: %v", when, err)
		}
	}
	bootstrap, backup := "--bootstrap="+strings.Join(c.Bootstrap(), ","), filepath.Join(c.Dir, "metadata.qa")
	restore := func() {
		t.Helper()
		killAll()
		for id, got := range restoreOn(ctx, c, map[int][]string{1: {"--file", backup}, 2: {"--file", backup}, 3: {"--file", backup}}) {
			if got.err != nil {
				t.Fatalf("restore node %d: %v\n%s", id, got.err, got.stderr)
			}
		}
		must.NoError(t, c.Start(ctx))
	}

	quorate("mirror", "create", "old", "--topics", "orders", "--replication-factor", "2", bootstrap)
	copying("at first")
	must.NoError(t, c.Switch(ctx, backends[1]))
	copying("after the switch")
	quorate("consensus", "snapshot", "save", backup)

	controller, err := c.AwaitController(ctx)
	must.NoError(t, err)
	for _, n := range []*lab.Node{controller, source.Node(1)} { // the backup then has old leader epochs of both sides
		must.NoError(t, n.Kill())
		must.NoError(t, lab.StartNodes(ctx, n))
		copying("after a kill")
	}
	quorate("broker", "drain", "3", bootstrap)
	must.NoError(t, c.AwaitPartitions(ctx, "no replica on node 3", func(p lab.Partition) bool { return !slices.Contains(p.Replicas, 3) }, "orders"))
	copying("after the drain")
	restore()
	copying("after the restore")

	must.NoError(t, producers.Stop(ctx))
	quorate("mirror", "verify", "old", bootstrap)
	quorate("mirror", "promote", "orders", bootstrap)
	must.NoError(t, producers.Verify(ctx, c.Bootstrap()...))
	restore()
	produceTo(ctx, t, c, "still promoted", "orders")
}
