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

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/protocol/adminrpc"
	"github.com/quorate/quorate/test/must"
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

func (c tally) asideOn(ctx context.Context, n *lab.Node) (entries []adminrpc.Aside) {
	c.t.Helper()
	must.NoError(c.t, json.Unmarshal([]byte(c.operate(ctx, "aside", "list", "--node", fmt.Sprint(n.ID), "-o", "json")), &entries))
	return entries
}

// wantAside checks that a node has one entry of a topic, with the records from an offset on, and returns its name.
func (c tally) wantAside(ctx context.Context, n *lab.Node, topic string, from int) string {
	c.t.Helper()
	entries := slices.DeleteFunc(c.asideOn(ctx, n), func(e adminrpc.Aside) bool { return e.Topic != topic })
	if len(entries) != 1 {
		c.t.Fatalf("node %d has set aside %+v, want one entry of %s", n.ID, entries, topic)
	}
	var want strings.Builder
	for offset := from; offset < c.written[topic]; offset++ {
		fmt.Fprint(&want, topic, offset, "\n")
	}
	if got := c.operate(ctx, "aside", "read", entries[0].Name, "--node", fmt.Sprint(n.ID)); got != want.String() {
		c.t.Errorf("%s holds %q, want %q", entries[0].Name, got, &want)
	}
	return entries[0].Name
}

// metadataSwapper copies a node's metadata, with the files that would reveal a rollback. The function that it returns
// kills all nodes, and exchanges the copy with the metadata in use.
func (c tally) metadataSwapper(ctx context.Context, n *lab.Node) (swap func()) {
	t, names := c.t, []string{filepath.Join("consensus", c.Backend), "identity", "metadata.qa"}
	must.NoError(t, n.Stop(ctx))
	for _, name := range names {
		must.NoError(t, exec.CommandContext(ctx, "cp", "-a", filepath.Join(n.DataDir(), name), c.Dir).Run())
	}
	must.NoError(t, lab.StartNodes(ctx, n))
	return func() {
		endNodes(ctx, t, c.Cluster)
		for _, name := range names {
			used, other := filepath.Join(n.DataDir(), name), filepath.Join(c.Dir, filepath.Base(name))
			must.NoError(t, os.Rename(used, other+".next"))
			must.NoError(t, os.Rename(other, used))
			must.NoError(t, os.Rename(other+".next", other))
		}
	}
}

// A single node cannot notice that its metadata goes back. It was killed, so the records are only in its commit log.
func TestDiskNodeKeepsWhatTheMetadataForgets(t *testing.T) {
	withTally(t, lab.Options{Nodes: 1}, func(ctx context.Context, t *testing.T, c tally) {
		n := c.Node(1)
		swap := c.metadataSwapper(ctx, n)
		c.create(ctx, "late", lab.ISR, n)
		c.create(ctx, "carried", c.Backend, n)
		c.write(ctx)

		swap()
		must.NoError(t, c.Start(ctx))
		c.wantAside(ctx, n, "late", 0)
		if health := c.operate(ctx, "cluster", "health", "--wait", "--timeout", "2m"); !strings.Contains(health, "broker 1 has set aside") {
			t.Errorf("health does not warn:\n%s", health)
		}

		var logs []string
		must.NoError(t, lab.Await(ctx, "the backend's log to be set aside", func(context.Context) (bool, string) {
			logs, _ = filepath.Glob(filepath.Join(n.TopicsDir(c.Backend), "current*"))
			return len(logs) == 1 && strings.Contains(logs[0], ".before-"), fmt.Sprint(logs)
		}))

		swap()
		must.NoError(t, os.Rename(logs[0], filepath.Join(n.TopicsDir(c.Backend), "current"))) // as docs/operations/aside.md says
		must.NoError(t, c.Start(ctx))
		c.verify(ctx)
	})
}

// The only voter is recovered from an older copy, which its observers would otherwise refuse.
func TestDiskObserversKeepWhatTheMetadataForgets(t *testing.T) {
	withTally(t, lab.Options{Nodes: 1, Joinable: true}, func(ctx context.Context, t *testing.T, c tally) {
		observers := grow(ctx, t, c.Cluster, 2, "observer")
		swap := c.metadataSwapper(ctx, c.Node(1))
		c.create(ctx, "late", lab.ISR, observers...)
		c.write(ctx)
		swap()
		recoverNode(ctx, t, c.Node(1), "yes\nlab\n")
		must.NoError(t, c.Start(ctx))
		for _, n := range observers {
			c.wantAside(ctx, n, "late", 0)
		}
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
		must.NoError(t, late.Stop(ctx))
		c.operate(ctx, "topic", "delete", "x-deleted", "x-carried")
		c.operate(ctx, "topic", "reassign", "x-moved", "--from", "3", "--to", "2", "--wait")
		client, err := lab.Client(c.live()...)
		must.NoError(t, err)
		defer client.Close()
		for n := range 40 { // several snapshots later
			must.NoError(t, setQuota(ctx, kadm.NewClient(client), fmt.Sprint("client-", n)))
		}
		must.NoError(t, lab.StartNodes(ctx, late))
		c.awaitLog(ctx, late, "metadata snapshot installed")
		must.NoError(t, lab.Await(ctx, "the space to be freed", func(context.Context) (bool, string) {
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
		must.NoError(t, behind.Stop(ctx))
		c.write(ctx)
		must.NoError(t, complete.End())
		must.NoError(t, lab.StartNodes(ctx, behind))
		must.NoError(t, lab.Await(ctx, "an unclean election", func(ctx context.Context) (bool, string) {
			out, errs, _ := c.Run(ctx, "topic", "elect", "a", "--unclean", "--bootstrap", c.Node(1).Client)
			leader, err := c.Leader(ctx, behind, "a", 0)
			return leader == behind, fmt.Sprint(out, errs, err)
		}))
		must.NoError(t, lab.StartNodes(ctx, complete))
		must.NoError(t, complete.AwaitTopic(ctx, "a", 2))

		name := c.wantAside(ctx, complete, "a", 100)
		c.operate(ctx, "aside", "read", name, "--produce", "a")
		c.verify(ctx)
		c.operate(ctx, "aside", "remove", name)
		if entries := c.asideOn(ctx, complete); len(entries) > 0 {
			t.Errorf("after the removal: %+v", entries)
		}
	})
}
