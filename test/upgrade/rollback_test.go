//go:build integration

package upgrade

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// An upgraded cluster returns to the previous release one node at a time, under load. That release must open whatever
// this version leaves: after a move, a skipped batch, a crash and a clean stop. This version then opens it again.
//
//test:dist
func TestRollback(t *testing.T) {
	underLoad(t, func(ctx context.Context, t *testing.T, c *busyCluster, old string) {
		must.NoError(t, c.CreateTopicOn(ctx, "moved", 1, c.Node(2), c.Node(3)))
		quorate(ctx, t, c.Cluster, "produce", "moved", "kept")
		for _, n := range c.Nodes() {
			c.replace(ctx, t, n, current)
		}

		crashed := c.Node(1)
		quorate(ctx, t, c.Cluster, "topic", "reassign", "moved", "--from", "3", "--to", "1", "--wait")
		must.NoError(t, c.CreateTopicOn(ctx, "skipped", 1, crashed))
		skipDamagedRecord(ctx, t, c.Cluster, crashed, "skipped")
		quorate(ctx, t, c.Cluster, "produce", "skipped", "kept")
		for _, pattern := range []string{"identity", "identity.spare", "metadata.qa", "moved-here", "*@topics.stamp", "consensus/*@topics/current/groups/*.labels", "*-aside/aside.json"} {
			if found, _ := filepath.Glob(filepath.Join(crashed.DataDir(), pattern)); len(found) == 0 {
				t.Errorf("node %d has no %s, so the rollback does not meet one", crashed.ID, pattern)
			}
		}
		must.NoError(t, c.CreateTopicOn(ctx, "late", 1, c.Nodes()...)) // too late for a checkpoint
		quorate(ctx, t, c.Cluster, "produce", "late", "kept")
		must.NoError(t, crashed.Kill())

		for _, n := range c.Nodes() {
			c.replace(ctx, t, n, old)
		}
		wantKept := func() {
			for _, topic := range []string{"moved", "skipped", "late"} {
				wantLines(t, topic, strings.Fields(quorate(ctx, t, c.Cluster, "consume", topic, "-e")), "kept")
			}
		}
		wantKept()

		must.NoError(t, crashed.Kill())
		c.replace(ctx, t, crashed, current)
		wantKept()
	})
}

// skipDamagedRecord writes a record to an empty topic whose only replica is on n, damages it, and skips it.
func skipDamagedRecord(ctx context.Context, t *testing.T, c *lab.Cluster, n *lab.Node, topic string) {
	t.Helper()
	quorate(ctx, t, c, "produce", topic, "intact")
	name := filepath.Join(n.DataDir(), topic+"-0", "00000000000000000000.log")
	var content []byte
	must.NoError(t, lab.Await(ctx, "the record to reach its segment", func(context.Context) (bool, string) {
		var err error
		content, err = os.ReadFile(name)
		return bytes.Contains(content, []byte("intact")), fmt.Sprint(err)
	}))
	must.NoError(t, os.WriteFile(name, bytes.Replace(content, []byte("intact"), []byte("broken"), 1), 0o600))
	if out, errs, err := c.Run(ctx, "cluster", "scrub", topic, "--bootstrap", n.Client); !strings.Contains(out, "no-copy") {
		t.Fatalf("the scrub has found no damage: %v\n%s%s", err, out, errs)
	}
	quorate(ctx, t, c, "cluster", "skip-damage", topic, "--partition", "0", "--offsets", "0-0")
}
