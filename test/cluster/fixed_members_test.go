//go:build integration

package cluster

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/ops/httpserver"
	"github.com/quorate/quorate/test/must"
)

// withLearners is the backend on which the members of a backend with fixed members are changed.
const withLearners = "etcd-raft"

// startFixed starts three nodes on a backend with fixed members: the plugin of -plugin, or else the puppet.
func startFixed(t *testing.T) (c *lab.Cluster, backend string) {
	t.Helper()
	if *pluginPath != "" {
		return start(t, lab.Options{Backend: backends[0], Nodes: 3}), backends[0]
	}
	p := newPuppet(t, fixed, fixed)
	return start(t, lab.Options{Backend: p.name, Nodes: 3, Sections: map[string]lab.Section{p.name: p.section}}), p.name
}

// awaitHealthy waits until quorate cluster health succeeds.
func awaitHealthy(ctx context.Context, t *testing.T, c *lab.Cluster) {
	t.Helper()
	operator{t, c}.run(ctx, "cluster health --wait --timeout 5m")
}

// A node that loses its disk returns as an observer. The operator is told the way to its vote, and that way works while
// a producer writes to a topic on the same backend.
//
//test:long
//test:long -plugin=omnipaxos
func TestFixedMembersLoseADisk(t *testing.T) {
	c, backend := startFixed(t)
	ctx := within(t, 2*time.Minute)
	const topic = "orders"
	createOn(ctx, t, c, topic, 1, backend)
	w, err := lab.StartWorkload(ctx, c.Bootstrap(), topic, 1, 100, 1)
	must.NoError(t, err)
	must.NoError(t, w.AwaitProgress(ctx, 10))
	awaitHealthy(ctx, t, c)

	lost := c.Node(3)
	loseDisk(t, lost)
	must.NoError(t, lost.Rejoin(c.Node(1), c.Node(2)))
	must.NoError(t, lab.StartNodes(ctx, lost))
	const wayOut = "the voter on node 3 has lost its disk, and the backend's members are fixed: switch to a backend with learners"
	awaitOutput(ctx, t, c, []string{"consensus", "status"}, wayOut)
	awaitOutput(ctx, t, c, []string{"cluster", "health", "-b", c.Node(1).Client}, wayOut, "no further voter may fail")
	if log, err := lost.Log(); err != nil || !strings.Contains(log, wayOut) {
		t.Errorf("node 3 has not logged %q: %v", wayOut, err)
	}
	must.NoError(t, lab.Await(ctx, "the probe to give the way out", func(ctx context.Context) (bool, string) {
		ready, seen := probeSays(ctx, c, lost)
		if ready {
			t.Fatal("node 3 has caught up, although its vote is lost")
		}
		return strings.Contains(seen, wayOut), seen
	}))

	// The switch leaves two voters and an observer, so the signals must still wait.
	must.NoError(t, c.Switch(ctx, withLearners))
	var asked sync.WaitGroup
	for _, s := range signals {
		asked.Go(func() {
			if err := s.check(ctx, c, lost); err != nil {
				t.Error(err)
			}
		})
	}
	asked.Wait()
	awaitMembers(ctx, t, c.Nodes(), 1, 2, 3)
	must.NoError(t, c.Switch(ctx, backend))
	awaitOneGeneration(ctx, t, c, backend)
	if replicas := awaitMembers(ctx, t, c.Nodes(), 1, 2, 3); replicas[3] == 3 {
		t.Errorf("node 3 votes with the id of its lost replica")
	}
	must.NoError(t, w.AwaitProgress(ctx, 10))
	must.NoError(t, w.Stop(ctx))
	awaitReplicated(ctx, t, c, topic)
	must.NoError(t, w.Verify(ctx, lost.Client))
	awaitHealthy(ctx, t, c)
}

// awaitOneGeneration waits until every node, and so every promoted observer, runs the backend.
func awaitOneGeneration(ctx context.Context, t *testing.T, c *lab.Cluster, backend string) {
	t.Helper()
	for _, n := range c.Nodes() {
		_, err := n.AwaitSwitching(ctx, "the backend "+backend, func(s lab.Switching) bool { return s.Name == backend && s.Switch.Step == "" })
		must.NoError(t, err)
	}
}

// Every change of the members is refused with the way out. On that way, a node that is permanently gone is replaced by
// one with another id.
//
//test:long
//test:long -plugin=omnipaxos
func TestFixedMembersAreReplaced(t *testing.T) {
	c, backend := startFixed(t)
	ctx, o := within(t, 3*time.Minute), operator{t, c}
	f := startFlow(ctx, t, c, "orders", backend)
	f.awaitProgress(ctx, t)

	added, err := c.Grow(1, "voter")
	must.NoError(t, err)
	fourth := added[0]
	must.NoError(t, fourth.Start())
	code, err := fourth.AwaitEnd(ctx)
	must.NoError(t, err)
	if log, err := fourth.Log(); err != nil || code != consensus.ExitConfig || !strings.Contains(log, "has fixed members: set consensus/role to auto") {
		t.Fatalf("a node that must vote exits with %d, want %d and the way out: %v\n%s", code, consensus.ExitConfig, err, log)
	}
	must.NoError(t, fourth.SetRole("auto"))
	must.NoError(t, lab.StartNodes(ctx, fourth))
	for _, change := range []string{"add 9 --address node9:9193", "promote " + diskOf(t, fourth), "demote 2", "remove 3", "set-address 3 node9:9193"} {
		awaitOutput(ctx, t, c, strings.Fields("consensus "+change), backend+" has fixed members: switch to a backend with learners")
	}

	must.NoError(t, c.Node(3).Kill())
	must.NoError(t, c.Forget(3))
	must.NoError(t, c.Wish(ctx, withLearners))
	awaitOutput(ctx, t, c, []string{"consensus", "status"}, "start node 3", "quorate broker unregister")
	o.awaitBroker(ctx, 3, true)
	o.run(ctx, "topic reassign --from 3 --to 4 --wait --timeout 5m")
	o.run(ctx, "broker unregister 3")
	must.NoError(t, c.AwaitBackend(ctx, withLearners))
	awaitMembers(ctx, t, c.Nodes(), 1, 2, 4)
	must.NoError(t, c.Switch(ctx, backend))
	awaitOneGeneration(ctx, t, c, backend)
	awaitMembers(ctx, t, c.Nodes(), 1, 2, 4)
	f.awaitProgress(ctx, t)
	finishFlows(ctx, t, c, f)
	awaitHealthy(ctx, t, c)
}

// Recovery cannot read a plugin's log. The restore that it recommends brings the survivor back with its records.
//
//test:long
//test:long -plugin=omnipaxos
func TestFixedMembersLoseTheirMajority(t *testing.T) {
	c, _ := startFixed(t)
	ctx, survivor := within(t, 2*time.Minute), c.Node(1)
	w := filledTopic(ctx, t, c, "orders", c.Nodes()...)
	awaitReplicated(ctx, t, c, "orders")
	for _, n := range survivor.Others() {
		loseDisk(t, n)
	}
	file := filepath.Join(c.Dir, "metadata.qa")
	says(ctx, t, c, true, "", "consensus", "snapshot", "save", file, "--local", "--admin", survivor.Admin)
	endNodes(ctx, t, c)
	must.NoError(t, c.Forget(2))
	must.NoError(t, c.Forget(3))

	offline(ctx, t, c.Nodes(), consensus.ExitConfig, "quorate consensus snapshot restore --without", "recover", "--dry-run")
	offline(ctx, t, c.Nodes(), 0, "", "snapshot", "restore", "--file", file, "--without", "2,3")
	must.NoError(t, c.Start(ctx))
	awaitMembers(ctx, t, c.Nodes(), 1)
	operator{t, c}.run(ctx, "topic alter orders --config min.insync.replicas=1")
	must.NoError(t, survivor.AwaitPartitions(ctx, "led by the survivor", func(p lab.Partition) bool { return p.Leader == 1 }, "orders"))
	must.NoError(t, w.Verify(ctx, survivor.Client))
}

// Without a transfer of leadership, the nodes can still be restarted in turn, and commands that would move a leader say
// that they cannot.
//
//test:long
func TestNoTransferOfLeadership(t *testing.T) {
	p := newPuppet(t, fixed, fixed)
	c := start(t, lab.Options{Backend: p.name, Nodes: 3, Sections: map[string]lab.Section{p.name: p.section}})
	ctx, o := within(t, 3*time.Minute), operator{t, c}
	f := startFlow(ctx, t, c, "orders", p.name)
	awaitOutput(ctx, t, c, []string{"consensus", "transfer-leader"}, "fixed cannot transfer leadership: stop the leader's node instead")
	for _, n := range c.Nodes() {
		must.NoError(t, n.Stop(ctx))
		f.awaitProgress(ctx, t)
		must.NoError(t, lab.StartNodes(ctx, n))
		must.NoError(t, n.AwaitTopic(ctx, f.topic, 3))
		must.NoError(t, c.AwaitSettled(ctx, f.topic))
	}
	// Node 3 has just returned, so it leads none of the partitions that prefer it.
	awaitOutput(ctx, t, c, []string{"topic", "elect", f.topic, "-b", c.Node(1).Client}, "the backend cannot transfer leadership")
	grow(ctx, t, c, 1, "")
	o.run(ctx, "cluster rebalance")
	finishFlows(ctx, t, c, f)
}

// A broker that has lost the controller is fenced, but its backend for topics still leads. Without a transfer, only a
// restart of that backend gives the partitions a leader that clients can find.
//
//test:long
func TestTopicsLeaveAFencedLeader(t *testing.T) {
	meta, records := newPuppet(t, "meta", withLearners), newPuppet(t, fixed, fixed)
	c := start(t, lab.Options{Backend: meta.name, Nodes: 3, Sections: map[string]lab.Section{meta.name: meta.section, records.name: records.section}})
	ctx := within(t, 2*time.Minute)
	f := startFlow(ctx, t, c, "orders", records.name)
	f.awaitProgress(ctx, t)
	n, err := c.Leader(ctx, c.Node(1), f.topic, 0)
	must.NoError(t, err)
	meta.order(t, "no-start")
	must.NoError(t, n.KillPlugin())
	awaitFenced(ctx, t, n)
	must.NoError(t, n.Others()[0].AwaitPartitions(ctx, "led by the others", func(p lab.Partition) bool { return p.Leader > 0 && int(p.Leader) != n.ID }, f.topic))
	meta.order(t, "")
	must.NoError(t, n.AwaitReady(ctx))
	finishFlows(ctx, t, c, f)
}

// The new log's leader never learns of the hand-over, because its old plugin stays down. It cannot transfer its
// leadership either, so it has to resign.
//
//test:long
func TestSwitchToALeaderThatCannotBegin(t *testing.T) {
	from, to := newPuppet(t, "left", withLearners), newPuppet(t, fixed, fixed)
	c := start(t, lab.Options{Backend: from.name, Nodes: 3, Sections: map[string]lab.Section{from.name: from.section, to.name: to.section}})
	ctx := within(t, 2*time.Minute)
	l := startTraffic(ctx, t, c, false)
	to.order(t, "hold prepare")
	must.NoError(t, c.Wish(ctx, to.name))
	leader, _ := to.awaitMet(ctx, t, c)
	says(ctx, t, c, true, "", "consensus", "transfer-leader", "--to", fmt.Sprint(leader.Others()[0].ID))
	from.order(t, "hold hand-over")
	to.order(t, "")
	from.awaitMet(ctx, t, c)

	s, err := leader.Consensus(ctx)
	must.NoError(t, err)
	old := s.Backends[slices.IndexFunc(s.Backends, func(b httpserver.BackendStatus) bool { return b.Name == from.name })].Plugin.PID
	must.NoError(t, syscall.Kill(old, syscall.SIGSTOP))
	from.order(t, "no-start") // which also releases the hand-over
	must.NoError(t, syscall.Kill(old, syscall.SIGKILL))
	awaitOneBackend(ctx, t, c, to.name)
	l.finish(ctx, t)
}
