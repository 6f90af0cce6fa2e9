//go:build integration

package cluster

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/ops/httpserver"
	"github.com/quorate/quorate/test/must"
)

var replaceSeed = flag.Uint64("replace-seed", 0, "decides the order in which TestReplaceEveryNode replaces the nodes; 0 picks a random order")

// awaitMembers waits until every given node reports exactly these brokers as the metadata log's members, with one voter
// each, and returns their replicas by broker.
func awaitMembers(ctx context.Context, t *testing.T, nodes []*lab.Node, brokers ...int) map[int]uint64 {
	t.Helper()
	replicas := map[int]uint64{}
	for _, n := range nodes {
		must.NoError(t, lab.Await(ctx, fmt.Sprintf("node %d to know the members %v", n.ID, brokers), func(ctx context.Context) (bool, string) {
			s, err := n.Consensus(ctx)
			if err != nil {
				return false, err.Error()
			}
			clear(replicas)
			for _, m := range s.Config.Members {
				if m.Role == "voter" {
					replicas[int(m.Broker)] = m.Replica
				}
			}
			for _, b := range brokers {
				if replicas[b] == 0 {
					return false, members(s)
				}
			}
			return len(s.Config.Members) == len(brokers), members(s)
		}))
	}
	return replicas
}

func members(s httpserver.ConsensusStatus) string {
	var out []string
	for _, m := range s.Config.Members {
		out = append(out, fmt.Sprintf("%s %d of node %d", m.Role, m.Replica, m.Broker))
	}
	return strings.Join(out, ", ") + " " + s.Error
}

// loseDisk kills a node and removes everything that it has stored.
func loseDisk(t *testing.T, n *lab.Node) {
	t.Helper()
	must.NoError(t, n.End())
	must.NoError(t, os.RemoveAll(n.DataDir()))
}

// Nodes are replaced one by one under load until none of the original disks is left. No acknowledged record is lost,
// duplicated or reordered.
//
//test:long /hashicorp-raft
//test:long -topics /etcd-raft
//test:stress /etcd-raft
//test:stress -topics /hashicorp-raft
func TestReplaceEveryNode(t *testing.T) {
	seed := *replaceSeed
	if seed == 0 {
		seed = uint64(time.Now().UnixNano())
	}
	forEachBackend(t, func(t *testing.T, c *lab.Cluster) {
		t.Logf("replay with -replace-seed %d", seed)
		order := rand.New(rand.NewPCG(seed, 1)).Perm(3)
		underLoad(t, c, func(t *testing.T, w *lab.Workload) {
			ctx := within(t, 2*time.Minute)
			before := awaitMembers(ctx, t, c.Nodes(), 1, 2, 3)
			for _, i := range order {
				n := c.Nodes()[i]
				loseDisk(t, n)
				must.NoError(t, w.AwaitProgress(ctx, 100))
				must.NoError(t, n.Rejoin(c.Node(n.ID%3+1), c.Node((n.ID+1)%3+1)))
				must.NoError(t, n.Start())
				must.NoError(t, n.AwaitReady(ctx))
				must.NoError(t, n.AwaitTopic(ctx, faultTopic, 3))
				now := awaitMembers(ctx, t, c.Nodes(), 1, 2, 3)
				if now[n.ID] <= before[n.ID] {
					t.Errorf("node %d came back with replica %d after %d", n.ID, now[n.ID], before[n.ID])
				}
				must.NoError(t, w.AwaitProgress(ctx, 100))
			}
		})
		// The membership is on disk, so all nodes restart with unchanged config files.
		ctx := within(t, time.Minute)
		for _, n := range c.Nodes() {
			must.NoError(t, n.Kill())
		}
		must.NoError(t, c.Start(ctx))
		awaitMembers(ctx, t, c.Nodes(), 1, 2, 3)
	})
}

// Three nodes are replaced by three with new ids, under load. Each time the new one joins, the replicas move, and the
// old one is removed and forgotten.
//
//test:long /etcd-raft
//test:long -topics /hashicorp-raft
//test:stress /hashicorp-raft
//test:stress -topics /etcd-raft
func TestReplaceByNewBrokers(t *testing.T) {
	forEachBackend(t, func(t *testing.T, c *lab.Cluster) {
		ctx := within(t, 3*time.Minute)
		must.NoError(t, c.CreateTopic(ctx, c.Node(1), faultTopic, faultPartitions, 3, nil))
		w, err := lab.StartWorkload(ctx, c.Bootstrap(), faultTopic, faultPartitions, faultRate, 1)
		must.NoError(t, err)
		group, err := lab.StartConsumers(ctx, c.Bootstrap(), "movers", faultTopic, 2)
		must.NoError(t, err)
		must.NoError(t, w.AwaitProgress(ctx, 100))
		must.NoError(t, group.AwaitProgress(ctx, 100))
		for old := 1; old <= 3; old++ {
			replaceByNewBroker(ctx, t, c, old, old+3)
			must.NoError(t, w.AwaitProgress(ctx, 100))
			must.NoError(t, group.AwaitProgress(ctx, 100))
		}
		must.NoError(t, w.Stop(ctx))
		must.NoError(t, group.Await(ctx, c.Bootstrap()...))
		must.NoError(t, group.Stop())
		for _, n := range c.Nodes() {
			must.NoError(t, w.Verify(ctx, n.Client))
		}
		must.NoError(t, group.Verify(ctx, c.Bootstrap()...))
		awaitReplicated(ctx, t, c, faultTopic)
		t.Logf("%d records acknowledged, longest gap %v", w.Acked(), w.LongestGap())
	})
}

func replaceByNewBroker(ctx context.Context, t *testing.T, c *lab.Cluster, old, id int) {
	t.Helper()
	n, err := c.Add(id, c.Nodes()[len(c.Nodes())-1])
	must.NoError(t, err)
	must.NoError(t, n.Start())
	must.NoError(t, n.AwaitReady(ctx))
	run := func(want string, args ...string) {
		t.Helper()
		out, errs, err := c.Run(ctx, args...)
		if err != nil || !strings.Contains(out, want) {
			t.Fatalf("quorate %s: %v\n%s%s, want %q", strings.Join(args, " "), err, out, errs, want)
		}
	}
	bootstrap := strings.Join(c.Bootstrap(), ",")
	run(fmt.Sprintf("of broker %d moved to broker %d", old, id),
		"topic", "reassign", "-b", bootstrap, "--from", fmt.Sprint(old), "--to", fmt.Sprint(id), "--wait", "--timeout", "1m")
	replicas := awaitMembers(ctx, t, []*lab.Node{n}, runningIDs(c)...)
	gone := c.Node(old)
	must.NoError(t, gone.Stop(ctx))
	must.NoError(t, c.Forget(old))
	run("removed", "consensus", "remove", fmt.Sprint(replicas[old]))
	run(fmt.Sprintf("unregistered broker %d", old), "broker", "unregister", "-b", strings.Join(c.Bootstrap(), ","), fmt.Sprint(old))
	awaitMembers(ctx, t, c.Nodes(), runningIDs(c)...)
}

func runningIDs(c *lab.Cluster) []int {
	var out []int
	for _, n := range c.Nodes() {
		if n.Running() {
			out = append(out, n.ID)
		}
	}
	return out
}

// A new node joins through one seed, without appearing in any other node's config. It becomes a voter, takes on
// partitions, and leads when the others are gone.
func TestJoin(t *testing.T) {
	forEachBackend(t, func(t *testing.T, c *lab.Cluster) {
		ctx := within(t, 2*time.Minute)
		must.NoError(t, c.CreateTopic(ctx, c.Node(1), "before", 4, 3, nil))
		n, err := c.Add(4, c.Node(2))
		must.NoError(t, err)
		must.NoError(t, n.Start())
		must.NoError(t, n.AwaitReady(ctx))
		replicas := awaitMembers(ctx, t, c.Nodes(), 1, 2, 3, 4)
		if replicas[4] < 4 {
			t.Errorf("the new node is replica %d, want at least 4", replicas[4])
		}
		must.NoError(t, c.CreateTopic(ctx, n, "after", 4, 4, nil))
		w, err := lab.StartWorkload(ctx, c.Bootstrap(), "after", 4, faultRate, 1)
		must.NoError(t, err)
		must.NoError(t, w.AwaitProgress(ctx, 100))

		// It restarts with its data and the same config file.
		must.NoError(t, n.Kill())
		must.NoError(t, w.AwaitProgress(ctx, 100))
		must.NoError(t, n.Start())
		must.NoError(t, n.AwaitReady(ctx))
		must.NoError(t, n.AwaitTopic(ctx, "after", 4))
		if again := awaitMembers(ctx, t, c.Nodes(), 1, 2, 3, 4); again[4] != replicas[4] {
			t.Errorf("the node came back as replica %d, want %d", again[4], replicas[4])
		}

		// Its vote counts: with three of four left, the majority depends on it.
		must.NoError(t, c.Node(1).Kill())
		must.NoError(t, w.AwaitProgress(ctx, 200))
		must.NoError(t, w.Stop(ctx))
		must.NoError(t, w.Verify(ctx, n.Client))
	})
}

// A node that lost its disk must not return as the same replica. It rejoins as a new replica when told to, and its old
// disk has to do the same if it turns up again.
//
//test:gate /hashicorp-raft
//test:long /etcd-raft
//test:long -topics /etcd-raft
//test:stress -topics /hashicorp-raft
func TestLostDisk(t *testing.T) {
	forEachBackend(t, func(t *testing.T, c *lab.Cluster) {
		underLoad(t, c, func(t *testing.T, w *lab.Workload) {
			ctx := within(t, 2*time.Minute)
			n := c.Node(2)
			must.NoError(t, n.Kill())
			old := n.DataDir() + ".old"
			must.NoError(t, os.Rename(n.DataDir(), old))

			must.NoError(t, n.Start())
			wantRefusal(ctx, t, n, "set cluster/join: true to bring the node back with a new replica")
			must.NoError(t, os.RemoveAll(n.DataDir()))
			must.NoError(t, n.Rejoin(c.Node(1)))
			must.NoError(t, n.Start())
			must.NoError(t, n.AwaitReady(ctx))
			must.NoError(t, n.AwaitTopic(ctx, faultTopic, 3))
			awaitMembers(ctx, t, c.Nodes(), 1, 2, 3)
			must.NoError(t, w.AwaitProgress(ctx, 100))

			// The log in its data directory determines its replica identity.
			must.NoError(t, n.Stop(ctx))
			must.NoError(t, os.Rename(n.DataDir(), n.DataDir()+".new"))
			must.NoError(t, os.Rename(old, n.DataDir()))
			must.NoError(t, n.Start())
			wantRefusal(ctx, t, n, "cluster/join is true: set it to false")
			must.NoError(t, n.Rejoin())
			must.NoError(t, n.Start())
			must.NoError(t, n.AwaitReady(ctx))
			if replica := awaitMembers(ctx, t, c.Nodes(), 1, 2, 3)[2]; replica <= 4 {
				t.Errorf("the old disk votes as replica %d, want a new one", replica)
			}
		})
	})
}

// wantRefusal waits for the node to exit and checks its log for a message.
func wantRefusal(ctx context.Context, t *testing.T, n *lab.Node, sentence string) {
	t.Helper()
	code, err := n.AwaitEnd(ctx)
	must.NoError(t, err)
	log, err := n.Log()
	must.NoError(t, err)
	if code != 78 || !strings.Contains(log, sentence) {
		t.Fatalf("node %d: exit code %d, want 78 and %q", n.ID, code, sentence)
	}
}
