//go:build integration

package cluster

import (
	"context"
	"fmt"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

const (
	saysCopy      = "this data directory is a copy"
	saysMaybeCopy = "this data directory may be a copy"
)

// copied returns a stopped cluster at other addresses, with copies of some nodes' data directories.
func (c tally) copied(ctx context.Context, nodes ...*lab.Node) tally {
	c.t.Helper()
	copies := tally{newCluster(c.t, c.Options), c.t, maps.Clone(c.written)}
	_, err := copies.Grow(len(c.Nodes())-c.Options.Nodes, "observer")
	must.NoError(c.t, err)
	for _, n := range nodes {
		if n.Running() {
			must.NoError(c.t, n.Pause())
		}
		must.NoError(c.t, exec.CommandContext(ctx, "cp", "-a", n.DataDir(), copies.Node(n.ID).DataDir()).Run())
		if n.Running() {
			must.NoError(c.t, n.Resume())
		}
	}
	return copies
}

// cloned returns a copy of n that has other ports, and the same peers.
func (c tally) cloned(ctx context.Context, n *lab.Node) *lab.Node {
	c.t.Helper()
	clone := c.copied(ctx, n).Node(n.ID)
	for _, peer := range n.Others() {
		setKey(c.t, clone, peer.Broker, "cluster", "peers", peer.ID)
		if n.ID <= c.Options.Nodes {
			setKey(c.t, clone, peer.Raft, "consensus", "peers", peer.ID)
		}
	}
	return clone
}

// setKey changes one value in a node's config file.
func setKey(t *testing.T, n *lab.Node, value any, path ...any) {
	t.Helper()
	must.NoError(t, n.Edit(func(file map[string]any) {
		var section any = file
		for _, key := range path[:len(path)-1] {
			section = section.(map[string]any)[key.(string)]
		}
		if peers, ok := section.(map[any]any); ok {
			peers[path[len(path)-1]] = value
		} else {
			section.(map[string]any)[path[len(path)-1].(string)] = value
		}
	}))
}

// refusalOf starts a node that must refuse to run, and returns what this start has logged.
func refusalOf(ctx context.Context, t *testing.T, n *lab.Node, sentence string) string {
	t.Helper()
	before, _ := n.Log() // a new node has none
	must.NoError(t, n.Start())
	code, err := n.AwaitEnd(ctx)
	must.NoError(t, err)
	log, err := n.Log()
	must.NoError(t, err)
	if code == 0 || !strings.Contains(log[len(before):], sentence) {
		t.Fatalf("node %d: exit code %d, want a failure with %q", n.ID, code, sentence)
	}
	return log[len(before):]
}

// wantUnharmed restarts every node, which must keep its replica and its records.
func (c tally) wantUnharmed(ctx context.Context) {
	c.t.Helper()
	for _, n := range c.Nodes() {
		if n.Running() {
			c.stopEach(ctx, n)
		}
	}
	must.NoError(c.t, c.Start(ctx))
	c.write(ctx)
	c.verify(ctx)
	for _, n := range c.Nodes() {
		if replica := diskOf(c.t, n); replica != fmt.Sprint(n.ID) {
			c.t.Errorf("node %d has rejoined as replica %s", n.ID, replica)
		}
	}
}

// Follows "A staging cluster" in repair.md, at first without the restore.
//
//test:long
func TestCopiedClusterStopsUntilItIsRestored(t *testing.T) {
	withEveryKindOfTopic(t, func(ctx context.Context, t *testing.T, c tally) {
		c.create(ctx, "observed", lab.ISR, grow(ctx, t, c.Cluster, 1, "observer")...)
		c.write(ctx)
		file := c.backUp(ctx)
		c.stopEach(ctx, c.Node(4), c.Node(3), c.Node(2), c.Node(1))
		staging := c.copied(ctx, c.Nodes()...)
		must.NoError(t, c.Start(ctx))
		c.write(ctx)
		for _, n := range staging.Nodes() {
			refusalOf(ctx, t, n, saysCopy)
		}
		offline(ctx, t, staging.Nodes()[:1], 78, "has not run at", "export", "--file", "export.qa")
		c.stopEach(ctx, c.Node(3))
		must.NoError(t, staging.Node(3).Start())
		c.awaitUnready(ctx, staging.Node(3), saysMaybeCopy)

		staging.restore(ctx, file)
		staging.writeMany(ctx, 7)
		c.wantUnharmed(ctx)
		staging.verify(ctx)
	})
}

// While the originals are down, copies are a cluster that has moved. The copy of node 3 never arrives.
//
//test:long
func TestCopiesThatStartFirstStayApart(t *testing.T) {
	withEveryKindOfTopic(t, func(ctx context.Context, t *testing.T, c tally) {
		if c.Backend == backends[1] { // no config file has the addresses of a later generation
			must.NoError(t, c.Switch(ctx, backends[0]))
		}
		endNodes(ctx, t, c.Cluster)
		lone := c.copied(ctx, c.Node(3)).Node(3)
		must.NoError(t, lone.Start())
		c.awaitUnready(ctx, lone, "this node has moved")
		moved := c.copied(ctx, c.Nodes()...)
		moved.written = map[string]int{"isr-3": c.written["isr-3"], "carried-3": c.written["carried-3"]}
		for _, n := range moved.Nodes() {
			must.NoError(t, n.SetBackend(backends[0]))
		}
		must.NoError(t, lab.StartNodes(ctx, moved.Node(1), moved.Node(2)))
		moved.writeMany(ctx, 7)

		must.NoError(t, c.Start(ctx))
		wantRefusal(ctx, t, lone, "a copy")
		c.write(ctx)
		endNodes(ctx, t, moved.Cluster)
		must.NoError(t, lab.StartNodes(ctx, moved.Node(1), moved.Node(2)))
		moved.writeMany(ctx, 7)
		c.wantUnharmed(ctx)
		moved.verify(ctx)
	})
}

//test:long
func TestCloneDoesNotHarmItsOriginal(t *testing.T) {
	withEveryKindOfTopic(t, func(ctx context.Context, t *testing.T, c tally) {
		original := c.Node(3)
		clone, namesake := c.cloned(ctx, original), c.cloned(ctx, original)
		refusalOf(ctx, t, clone, saysCopy)
		setKey(t, namesake, original.Broker, "cluster", "peers", original.ID)
		setKey(t, namesake, original.Broker, "cluster", "advertise")
		refusalOf(ctx, t, namesake, saysCopy)

		c.write(ctx)
		c.stopEach(ctx, original)
		refusalOf(ctx, t, clone, saysMaybeCopy)
		for _, name := range []string{"identity", "identity.spare", filepath.Join("consensus", c.Backend)} {
			must.NoError(t, os.RemoveAll(filepath.Join(clone.DataDir(), name)))
		}
		refusalOf(ctx, t, clone, saysMaybeCopy)
		must.NoError(t, namesake.Start())
		c.awaitUnready(ctx, namesake, saysMaybeCopy)
		c.wantUnharmed(ctx)
	})
}

// The node knows only peers that are gone. Their successors greet it, so it does not wait for a majority of the former.
//
//test:long
func TestNodeReturnsAfterItsPeersWereReplaced(t *testing.T) {
	withTally(t, lab.Options{Nodes: 3, Kafka: map[string]any{"min.insync.replicas": 1}}, func(ctx context.Context, t *testing.T, c tally) {
		absent, founders := c.Node(3), c.Nodes()[:2]
		c.create(ctx, "only", lab.ISR, absent)
		c.write(ctx)
		c.stopEach(ctx, absent)
		added := grow(ctx, t, c.Cluster, 2, "voter")
		awaitMembers(ctx, t, added, 1, 2, 3, 4, 5)
		for _, n := range founders {
			c.eventually(ctx, "consensus", "remove", fmt.Sprint(n.ID))
			must.NoError(t, n.End())
			must.NoError(t, c.Forget(n.ID))
			silent, err := net.Listen("tcp", n.Broker)
			must.NoError(t, err)
			t.Cleanup(func() { silent.Close() })
		}
		setKey(t, absent, 6000, "kafka", "broker.session.timeout.ms") // its wait for a majority then outlasts the test
		must.NoError(t, lab.StartNodes(ctx, absent))
		c.verify(ctx)
	})
}
