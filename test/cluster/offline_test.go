//go:build integration

package cluster

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/test/must"
)

// offline runs a `quorate consensus` command on stopped nodes, all at once. Each must exit with code and print want.
func offline(ctx context.Context, t *testing.T, nodes []*lab.Node, code int, want string, args ...string) {
	t.Helper()
	g, ctx := errgroup.WithContext(ctx) // the others would wait for the one that failed
	for _, n := range nodes {
		g.Go(func() error {
			cmd := exec.CommandContext(ctx, binary, slices.Concat([]string{"consensus"}, args, []string{"--config", n.ConfigFile()})...)
			cmd.Dir = n.Dir
			if out, err := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != code || !strings.Contains(string(out), want) {
				return fmt.Errorf("node %d: %v: %v, want exit code %d and %q:\n%s", n.ID, args, err, code, want, out) //nolint:errorlint // err may be nil
			}
			return nil
		})
	}
	must.NoError(t, g.Wait())
}

// endNodes kills every broker, and waits until the plugins have released their ports and files.
func endNodes(ctx context.Context, t *testing.T, c *lab.Cluster) {
	t.Helper()
	for _, n := range c.Nodes() {
		must.NoError(t, n.End())
	}
	must.NoError(t, lab.Await(ctx, "the plugins to exit", func(context.Context) (bool, string) {
		pids, err := c.Plugins()
		return err == nil && len(pids) == 0, fmt.Sprint(pids, err)
	}))
}

// awaitRetired waits until nodes have set the first log aside, which they do just after a switch has ended.
func awaitRetired(ctx context.Context, t *testing.T, nodes []*lab.Node, backend string) {
	t.Helper()
	for _, n := range nodes {
		must.NoError(t, lab.Await(ctx, "the old log to be retired", func(context.Context) (bool, string) {
			_, err := os.Stat(filepath.Join(n.DataDir(), "consensus", backend+".retired"))
			return err == nil, fmt.Sprint(err)
		}))
	}
}

// wantFirstGeneration checks that nodes have only a plain log of this backend, and no other under a generation's name.
func wantFirstGeneration(t *testing.T, nodes []*lab.Node, backend string) {
	t.Helper()
	for _, n := range nodes {
		logs, err := datadir.GenerationsOf(n.DataDir())
		must.NoError(t, err)
		later, err := filepath.Glob(filepath.Join(n.DataDir(), "consensus", "*@[0-9]"))
		must.NoError(t, err)
		if logs.Current.Backend != backend || logs.Highest != 0 || len(logs.All()) != 1 || len(later) > 0 {
			t.Errorf("node %d has %+v and %v, want generation 0 of %s", n.ID, logs.State, later, backend)
		}
	}
}

// filledTopic returns a finished workload on a new topic with these replicas.
func filledTopic(ctx context.Context, t *testing.T, c *lab.Cluster, topic string, replicas ...*lab.Node) *lab.Workload {
	t.Helper()
	must.NoError(t, c.CreateTopicOn(ctx, topic, 1, replicas...))
	w, err := lab.StartWorkload(ctx, c.Bootstrap(), topic, 1, 500, 1)
	must.NoError(t, err)
	must.NoError(t, w.AwaitProgress(ctx, 50))
	must.NoError(t, w.Stop(ctx))
	return w
}

// A change of backend, a restore and a recovery each follow a live switch, in a cluster with an observer and a voter that joined later.
//
//test:long /etcd-raft
//test:stress /hashicorp-raft
func TestOfflineCommandsAfterASwitch(t *testing.T) {
	for i, first := range backends {
		t.Run(first, func(t *testing.T) {
			second := backends[1-i]
			c := start(t, lab.Options{Backend: first, Nodes: 3, Kafka: map[string]any{"min.insync.replicas": 1}})
			ctx, founders := within(t, 2*time.Minute), c.Nodes()
			observer, err := c.Grow(1, "observer")
			must.NoError(t, err)
			joiner, err := c.Grow(1, "voter")
			must.NoError(t, err)
			must.NoError(t, lab.StartNodes(ctx, observer[0], joiner[0]))
			awaitMembers(ctx, t, founders, 1, 2, 3, 5)
			loads := []*lab.Workload{filledTopic(ctx, t, c, "observed", observer...), filledTopic(ctx, t, c, "joined", joiner...), filledTopic(ctx, t, c, "founded", founders...)}
			restart := func() {
				t.Helper()
				must.NoError(t, c.Start(ctx))
				must.NoError(t, c.Node(1).AwaitTopic(ctx, "founded", 3))
				for _, w := range loads {
					must.NoError(t, w.Verify(ctx, c.Bootstrap()...))
				}
			}

			// The files already wish for the first backend again when the second one's log is exported.
			must.NoError(t, c.Switch(ctx, second))
			loads = append(loads, filledTopic(ctx, t, c, "switched", observer...))
			awaitRetired(ctx, t, founders[:1], first)
			must.NoError(t, observer[0].Stop(ctx)) // a node removes only the partitions that its checkpoint lists
			endNodes(ctx, t, c)
			must.NoError(t, c.Wish(ctx, first))
			export := filepath.Join(c.Dir, "metadata.export")
			lingering(ctx, t, founders, "4 topics", "export", "--file", export)
			offline(ctx, t, observer, 78, "is an observer", "export", "--file", export)
			leftOver := filepath.Join(c.Node(1).DataDir(), "consensus", first)
			must.NoError(t, os.Rename(leftOver+".retired", leftOver))
			offline(ctx, t, c.Nodes(), 0, "The new log is on "+first, "snapshot", "restore", "--file", export)
			wantFirstGeneration(t, c.Nodes()[:3], first)
			restart()

			must.NoError(t, c.Switch(ctx, second))
			must.NoError(t, c.CreateTopicOn(ctx, "mistake", 1, observer...))
			endNodes(ctx, t, c)
			offline(ctx, t, c.Nodes(), 0, "mistake", "snapshot", "restore", "--file", export)
			wantFirstGeneration(t, founders, second)
			if r, err := datadir.ReplicaOf(observer[0].DataDir(), datadir.Identity{}); err != nil || !r.Observes() {
				t.Errorf("the observer now has %+v, %v", r, err)
			}
			restart()

			// Only the observer and the lost nodes know the topic "late".
			must.NoError(t, c.Switch(ctx, first))
			must.NoError(t, c.Node(1).Kill())
			filledTopic(ctx, t, c, "late", observer...)
			must.NoError(t, observer[0].Stop(ctx))
			endNodes(ctx, t, c)
			offline(ctx, t, observer, 78, "is an observer", "recover", "--dry-run")
			offline(ctx, t, founders[:1], 0, "lost nodes (3,5)", "recover", "--dry-run", "--survivor", c.Node(2).DataDir(), "--survivor", observer[0].DataDir())
			offline(ctx, t, founders[:1], 0, "brings them back: late-0 on node 4.", "recover", "--yes", "--i-understand-that-data-may-be-lost",
				"--survivor", observer[0].DataDir())
			wantFirstGeneration(t, founders[:1], first)
			must.NoError(t, lab.StartNodes(ctx, c.Node(1), observer[0]))
			must.NoError(t, c.Node(1).AwaitTopic(ctx, "founded", 1)) // after a crash, the election first waits for the other replicas
			must.NoError(t, c.Node(1).AwaitTopic(ctx, "observed", 1))
			if _, err := os.Stat(filepath.Join(observer[0].DataDir(), "late-0", "00000000000000000000.log")); err != nil {
				t.Errorf("the observer did not keep the partition that the recovered metadata lacks: %v", err)
			}
			must.NoError(t, loads[0].Verify(ctx, c.Node(1).Client))
			must.NoError(t, loads[2].Verify(ctx, c.Node(1).Client))
		})
	}
}

// rewind makes a stopped node that has switched once look as if it had stopped before it recorded the new log as its own.
func rewind(t *testing.T, n *lab.Node, from, to string) {
	t.Helper()
	old := filepath.Join(n.DataDir(), "consensus", from)
	must.NoError(t, os.Rename(old+".retired", old))
	file := filepath.Join(n.DataDir(), "meta.properties")
	content, err := os.ReadFile(file)
	must.NoError(t, err)
	lines := fmt.Sprintf(`quorate.backend=%s
quorate.generations={"current":{"number":0,"backend":%[1]q},"next":{"number":1,"backend":%q},"highest":1,"first":%[1]q}`, from, to)
	must.NoError(t, os.WriteFile(file, regexp.MustCompile(`quorate.backend=.*\nquorate.generations=.*`).ReplaceAll(content, []byte(lines)), 0o600))
}

// Node 1 has a new log that has begun, node 2 has only the old log, and node 3 has finished the switch.
//
//test:long /hashicorp-raft
//test:stress /etcd-raft
func TestOfflineCommandsDuringASwitch(t *testing.T) {
	for i, from := range backends {
		t.Run(from, func(t *testing.T) {
			to := backends[1-i]
			c := start(t, lab.Options{Backend: from, Nodes: 3})
			ctx, nodes := within(t, 2*time.Minute), c.Nodes()
			before := filledTopic(ctx, t, c, "before", nodes...)
			must.NoError(t, c.Switch(ctx, to))
			after := filledTopic(ctx, t, c, "after", nodes...)
			backup := filepath.Join(c.Dir, "metadata.qa")
			if out, errs, err := c.Run(ctx, "consensus", "snapshot", "save", backup); err != nil {
				t.Fatalf("snapshot save: %v\n%s%s", err, out, errs)
			}
			awaitRetired(ctx, t, nodes, from)
			must.NoError(t, c.Node(2).AwaitTopic(ctx, "after", 3), c.Node(2).AwaitCopy(ctx))
			endNodes(ctx, t, c)
			rewind(t, c.Node(1), from, to)
			rewind(t, c.Node(2), from, to)
			must.NoError(t, os.RemoveAll(filepath.Join(c.Node(2).DataDir(), "consensus", to+"@1")))

			offline(ctx, t, nodes[:1], 78, "stopped during a switch from "+from, "export", "--file", "unwritten")
			offline(ctx, t, nodes[:1], 0, "2 topics", "recover", "--dry-run")
			offline(ctx, t, nodes[1:2], 78, "is an old copy", "recover", "--dry-run") // rewind has left its copy of the metadata
			must.NoError(t, os.Remove(datadir.MetadataCopyOf(c.Node(2).DataDir())))
			offline(ctx, t, nodes[1:2], 0, "1 topic ", "recover", "--dry-run")
			offline(ctx, t, nodes[1:2], 0, "Taken from node 3", "recover", "--dry-run", "--survivor", c.Node(3).DataDir())

			offline(ctx, t, nodes, 0, "No topic, setting", "snapshot", "restore", "--file", backup)
			wantFirstGeneration(t, nodes, to)
			must.NoError(t, c.Start(ctx))
			must.NoError(t, before.Verify(ctx, c.Bootstrap()...))
			must.NoError(t, after.Verify(ctx, c.Bootstrap()...))
		})
	}
}

// Another node has joined a node whose config file lists only itself. The two meet in a restore. A second one changes the
// backend.
//
//test:long
func TestOfflineCommandsOnAGrownSingleNode(t *testing.T) {
	c := start(t, lab.Options{Backend: backends[0], Nodes: 1, Joinable: true})
	ctx, first := within(t, 2*time.Minute), c.Node(1)
	added, err := c.Grow(1, "observer")
	must.NoError(t, err)
	must.NoError(t, lab.StartNodes(ctx, added...))
	load := filledTopic(ctx, t, c, "orders", added...)
	backup := filepath.Join(c.Dir, "metadata.qa")
	if out, errs, err := c.Run(ctx, "consensus", "snapshot", "save", backup); err != nil {
		t.Fatalf("snapshot save: %v\n%s%s", err, out, errs)
	}
	endNodes(ctx, t, c)
	offline(ctx, t, c.Nodes(), 0, "observers afterwards", "snapshot", "restore", "--file", backup, "--timeout", "30s")

	must.NoError(t, first.SetBackend(backends[1]))
	offline(ctx, t, c.Nodes(), 0, "The new log is on "+backends[1], "snapshot", "restore", "--file", backup, "--timeout", "30s")
	must.NoError(t, c.Start(ctx))
	must.NoError(t, load.Verify(ctx, c.Bootstrap()...))
}

// The config file of a joined node has only its seeds, whose backends are not at the default port here.
//
//test:gate /hashicorp-raft
//test:long /etcd-raft
func TestJoinedNodeLeadsAfterARestore(t *testing.T) {
	for _, backend := range backends {
		t.Run(backend, func(t *testing.T) {
			c := start(t, lab.Options{Backend: backend, Nodes: 1, Joinable: true})
			ctx, backup := within(t, time.Minute), filepath.Join(c.Dir, "metadata.qa")
			added, err := c.Grow(1, "voter")
			must.NoError(t, err)
			must.NoError(t, lab.StartNodes(ctx, added...))
			joined := awaitMembers(ctx, t, c.Nodes(), 1, 2)[2]
			says(ctx, t, c, true, "", "consensus", "snapshot", "save", backup)
			endNodes(ctx, t, c)
			offline(ctx, t, c.Nodes(), 0, "Restored", "snapshot", "restore", "--file", backup)

			must.NoError(t, c.Start(ctx))
			must.NoError(t, lab.Await(within(t, 10*time.Second), "the joined node to lead", func(ctx context.Context) (bool, string) {
				out, errs, runErr := c.Run(ctx, "consensus", "transfer-leader", "--to", fmt.Sprint(joined))
				id, err := c.Controller(ctx, c.Node(1))
				return err == nil && id == 2, fmt.Sprint(out, errs, runErr, err)
			}))
			filledTopic(ctx, t, c, "orders", c.Nodes()...)
		})
	}
}
