//go:build integration

package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/quorate/quorate/core/view/storage"
	"github.com/quorate/quorate/test/lab"
)

// operate runs a command against the running brokers, and returns its output.
func (c tally) operate(ctx context.Context, args ...string) string {
	c.t.Helper()
	out, errs, err := c.Run(ctx, append(args, "--bootstrap", strings.Join(c.live(), ","))...)
	if err != nil {
		c.t.Fatalf("quorate %s: %v\n%s%s", strings.Join(args, " "), err, out, errs)
	}
	return out
}

func (c tally) asideOn(ctx context.Context, n *lab.Node) (entries []storage.Aside) {
	c.t.Helper()
	must(c.t, json.Unmarshal([]byte(c.operate(ctx, "aside", "list", "--node", fmt.Sprint(n.ID), "-o", "json")), &entries))
	return entries
}

// wantAside checks that a node has one entry of a topic, with the records from an offset on, and returns its name.
func (c tally) wantAside(ctx context.Context, n *lab.Node, topic string, from int) string {
	c.t.Helper()
	entries := slices.DeleteFunc(c.asideOn(ctx, n), func(e storage.Aside) bool { return e.Topic != topic })
	if len(entries) != 1 {
		c.t.Fatalf("node %d has set aside %+v, want one entry of %s", n.ID, entries, topic)
	}
	var want strings.Builder
	for offset := from; offset < c.written[topic]; offset++ {
		fmt.Fprint(&want, topic, offset, "\n")
	}
	if got := c.operate(ctx, "aside", "read", entries[0].Name); got != want.String() {
		c.t.Errorf("%s holds %q, want %q", entries[0].Name, got, &want)
	}
	return entries[0].Name
}

// The only voter returns as an older copy, and later as itself. The observers were killed, so the last records are only
// in their commit logs.
func TestDiskObserversKeepWhatTheMetadataForgets(t *testing.T) {
	withTally(t, lab.Options{Nodes: 1, Joinable: true}, func(ctx context.Context, t *testing.T, c tally) {
		voter, observers := c.Node(1), grow(ctx, t, c.Cluster, 2, "observer")
		other := filepath.Join(c.Dir, "other")
		swap := func() {
			endNodes(ctx, t, c.Cluster)
			must(t, os.Rename(voter.DataDir(), other+".next"))
			must(t, os.Rename(other, voter.DataDir()))
			must(t, os.Rename(other+".next", other))
			must(t, c.Start(ctx))
		}
		must(t, voter.Stop(ctx))
		must(t, exec.CommandContext(ctx, "cp", "-a", voter.DataDir(), other).Run())
		must(t, lab.StartNodes(ctx, voter))
		c.create(ctx, "late", lab.ISR, observers...)
		c.write(ctx)

		swap()
		health := c.operate(ctx, "cluster", "health", "--wait", "--timeout", "2m")
		for _, n := range observers {
			c.wantAside(ctx, n, "late", 0)
			if !strings.Contains(health, fmt.Sprintf("broker %d has set aside", n.ID)) {
				t.Errorf("health does not name node %d:\n%s", n.ID, health)
			}
		}

		swap()
		c.verify(ctx)
	})
}

// A node misses deletions and a move, and learns of them from a snapshot.
func TestDiskDecisionsFreeSpaceOnANodeThatWasDown(t *testing.T) {
	withTally(t, lab.Options{Nodes: 3, SnapshotEntries: 10, RetainEntries: 1}, func(ctx context.Context, t *testing.T, c tally) {
		late := c.Node(3)
		c.create(ctx, "x-deleted", lab.ISR, c.Nodes()...)
		c.create(ctx, "x-carried", c.Backend, c.Nodes()...)
		c.create(ctx, "x-moved", lab.ISR, c.Node(1), late)
		c.write(ctx)
		must(t, late.Stop(ctx))
		c.operate(ctx, "topic", "delete", "x-deleted", "x-carried")
		c.operate(ctx, "topic", "reassign", "x-moved", "--from", "3", "--to", "2", "--wait")
		client, err := lab.Client(c.live()...)
		must(t, err)
		defer client.Close()
		for n := range 40 { // several snapshots later
			must(t, setQuota(ctx, kadm.NewClient(client), fmt.Sprint("client-", n)))
		}
		must(t, lab.StartNodes(ctx, late))
		c.awaitLog(ctx, late, "metadata snapshot installed")
		must(t, lab.Await(ctx, "the space to be freed", func(context.Context) (bool, string) {
			left, err := filepath.Glob(filepath.Join(late.DataDir(), "x-*"))
			carried, _ := filepath.Glob(filepath.Join(late.TopicsDir(c.Backend), "*"))
			return err == nil && len(left)+len(carried) == 0, fmt.Sprint(left, carried, err)
		}))
		for _, n := range c.Nodes() {
			if entries := c.asideOn(ctx, n); len(entries) > 0 {
				t.Errorf("node %d has set aside %+v", n.ID, entries)
			}
		}
	})
}

// An unclean election passes over the complete replica, which was killed before it could record its high watermark.
func TestDiskRecordsLostToAnElectionCanBeProducedAgain(t *testing.T) {
	withTally(t, lab.Options{Nodes: 1, Joinable: true}, func(ctx context.Context, t *testing.T, c tally) {
		replicas := grow(ctx, t, c.Cluster, 2, "observer")
		complete, behind := replicas[0], replicas[1]
		c.create(ctx, "a", lab.ISR, replicas...)
		c.write(ctx)
		must(t, behind.Stop(ctx))
		c.write(ctx)
		must(t, complete.End())
		must(t, lab.StartNodes(ctx, behind))
		must(t, lab.Await(ctx, "an unclean election", func(ctx context.Context) (bool, string) {
			out, errs, _ := c.Run(ctx, "topic", "elect", "a", "--unclean", "--bootstrap", c.Node(1).Client)
			leader, err := c.Leader(ctx, behind, "a", 0)
			return leader == behind, fmt.Sprint(out, errs, err)
		}))
		must(t, lab.StartNodes(ctx, complete))
		must(t, complete.AwaitTopic(ctx, "a", 2))

		name := c.wantAside(ctx, complete, "a", 100)
		c.operate(ctx, "aside", "read", name, "--produce", "a")
		c.verify(ctx)
		c.operate(ctx, "aside", "remove", name)
		if entries := c.asideOn(ctx, complete); len(entries) > 0 {
			t.Errorf("after the removal: %+v", entries)
		}
	})
}
