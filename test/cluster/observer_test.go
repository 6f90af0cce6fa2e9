//go:build integration

package cluster

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/test/must"
)

// threeCopies are the settings of a cluster of any size from three.
var threeCopies = map[string]any{"default.replication.factor": 3, "offsets.topic.replication.factor": 3}

// grow starts nodes that join with a role, and waits until they are ready.
func grow(ctx context.Context, t *testing.T, c *lab.Cluster, count int, role string) []*lab.Node {
	t.Helper()
	nodes, err := c.Grow(count, role)
	must.NoError(t, err)
	must.NoError(t, lab.StartNodes(ctx, nodes...))
	return nodes
}

// diskOf returns the replica id of a node's data directory.
func diskOf(t *testing.T, n *lab.Node) string {
	t.Helper()
	r, err := datadir.ReplicaOf(n.DataDir(), datadir.Identity{})
	must.NoError(t, err)
	return fmt.Sprint(r.ID)
}

// says runs a command, and checks its output and whether it succeeds.
func says(ctx context.Context, t *testing.T, c *lab.Cluster, succeeds bool, want string, args ...string) {
	t.Helper()
	out, errs, err := c.Run(ctx, args...)
	if (err == nil) != succeeds || !strings.Contains(out+errs, want) {
		t.Fatalf("quorate %s: %v\n%s%s, want %q", strings.Join(args, " "), err, out, errs, want)
	}
}

// awaitQuorum waits until a node describes a quorum with that many voters and caught-up observers, and returns both.
func awaitQuorum(ctx context.Context, t *testing.T, via *lab.Node, voters, observers int) (voting, observing []int) {
	t.Helper()
	client, err := lab.Client(via.Client)
	must.NoError(t, err)
	defer client.Close()
	must.NoError(t, lab.Await(ctx, fmt.Sprintf("%d voters and %d observers", voters, observers), func(ctx context.Context) (bool, string) {
		req := kmsg.NewPtrDescribeQuorumRequest()
		req.Topics = []kmsg.DescribeQuorumRequestTopic{{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}}}
		resp, err := req.RequestWith(ctx, client.SeedBrokers()[0])
		if err == nil {
			err = kerr.ErrorForCode(resp.ErrorCode)
		}
		if err != nil {
			return false, err.Error()
		}
		p := resp.Topics[0].Partitions[0]
		voting, observing = nil, nil
		for _, v := range p.CurrentVoters {
			voting = append(voting, int(v.ReplicaID))
		}
		for _, o := range p.Observers {
			if o.LogEndOffset == p.HighWatermark {
				observing = append(observing, int(o.ReplicaID))
			}
		}
		seen := fmt.Sprintf("voters %v, and %v of %d observers caught up", voting, observing, len(p.Observers))
		return len(voting) == voters && len(observing) == observers && len(p.Observers) == observers, seen
	}))
	return voting, observing
}

func wantNoPlugin(t *testing.T, nodes ...*lab.Node) {
	t.Helper()
	for _, n := range nodes {
		if pids, err := n.PluginPIDs(); err != nil || len(pids) > 0 {
			t.Errorf("observer %d runs the plugins %v: %v", n.ID, pids, err)
		}
	}
}

// Observers go through every event of a node's life, over TLS and under load.
//
//test:long /etcd-raft
//test:stress /hashicorp-raft
func TestObserverLife(t *testing.T) {
	for i, backend := range backends {
		t.Run(backend, func(t *testing.T) {
			c := start(t, lab.Options{Backend: backend, Nodes: 3, ClusterTLS: true})
			ctx := within(t, 2*time.Minute)
			observers := grow(ctx, t, c, 3, "observer")
			a, b, spare := observers[0], observers[1], observers[2]
			awaitQuorum(ctx, t, a, 3, 3)
			must.NoError(t, c.CreateTopicOn(ctx, faultTopic, faultPartitions, a, b, c.Node(1)))
			w, err := lab.StartWorkload(ctx, c.Bootstrap(), faultTopic, faultPartitions, faultRate, 1)
			must.NoError(t, err)
			progress := func() {
				t.Helper()
				must.NoError(t, b.AwaitTopic(ctx, faultTopic, 3))
				must.NoError(t, w.AwaitProgress(ctx, 100))
			}
			progress()
			says(ctx, t, c, true, "", "consensus", "snapshot", "save", "--local", "--admin", a.Admin, filepath.Join(c.Dir, "from-an-observer.qa"))

			t.Log("an observer restarts")
			disk := diskOf(t, a)
			must.NoError(t, a.Kill())
			must.NoError(t, lab.StartNodes(ctx, a))
			progress()

			t.Log("it loses its disk, and the old disk turns up again")
			must.NoError(t, a.Kill())
			must.NoError(t, os.Rename(a.DataDir(), a.DataDir()+".old"))
			must.NoError(t, lab.StartNodes(ctx, a))
			progress()
			if diskOf(t, a) == disk {
				t.Errorf("the new disk has the id %s of the old one", disk)
			}
			must.NoError(t, a.Stop(ctx))
			rejoinsFromOld(ctx, t, a)
			must.NoError(t, a.Stop(ctx))
			must.NoError(t, os.CopyFS(a.DataDir()+".old", os.DirFS(a.DataDir())))
			must.NoError(t, lab.StartNodes(ctx, a))
			progress()

			t.Log("the cluster switches; the observers' files still name the old backend")
			for _, n := range c.Nodes()[:3] {
				must.NoError(t, n.SetBackend(backends[1-i]))
				must.NoError(t, n.Reload(ctx))
			}
			must.NoError(t, c.AwaitBackend(ctx, backends[1-i]))
			progress()
			wantNoPlugin(t, observers...)

			t.Log("one observer is promoted while it runs, and another across a crash")
			says(ctx, t, c, false, "must include the name", "consensus", "promote", diskOf(t, a)) // its certificate is for its first disk
			for _, n := range []*lab.Node{a, b} {
				must.NoError(t, c.Certificates().Issue(fmt.Sprint("node-", n.ID), "replica-"+diskOf(t, n)+".lab"))
			}
			says(ctx, t, c, true, "is a voter now; the metadata log has 4 voters", "consensus", "promote", diskOf(t, a))
			says(ctx, t, c, true, "4 voters and 1 learner", "consensus", "add", diskOf(t, b), "--broker", fmt.Sprint(b.ID), "--address", b.Raft)
			must.NoError(t, b.Kill()) // somewhere on its way to becoming a learner
			must.NoError(t, lab.StartNodes(ctx, b))
			must.NoError(t, lab.Await(ctx, "the learner's plugin", func(ctx context.Context) (bool, string) {
				s, err := b.Consensus(ctx)
				return s.Plugin.PID != 0 && s.Replica.Role == "learner", fmt.Sprint(s, err)
			}))
			awaitQuorum(ctx, t, spare, 4, 2)
			says(ctx, t, c, true, "5 voters", "consensus", "promote", diskOf(t, b))
			says(ctx, t, c, true, "", "consensus", "transfer-leader", "--to", diskOf(t, a))
			must.NoError(t, c.CreateTopic(ctx, spare, "led-by-a-former-observer", 1, 1, nil))

			t.Log("a promoted observer restarts")
			must.NoError(t, a.Kill())
			must.NoError(t, lab.StartNodes(ctx, a))
			awaitMembers(ctx, t, []*lab.Node{a, spare}, 1, 2, 3, 4, 5)
			progress()

			t.Log("an observer is removed")
			bootstrap := strings.Join(c.Bootstrap()[:3], ",")
			says(ctx, t, c, true, "", "topic", "delete", "-b", bootstrap, "led-by-a-former-observer")
			says(ctx, t, c, false, "stop node 6, then run quorate broker unregister 6", "consensus", "remove", diskOf(t, spare))
			must.NoError(t, spare.Stop(ctx))
			says(ctx, t, c, true, "only its broker is left to remove", "consensus", "remove", diskOf(t, spare))
			says(ctx, t, c, true, "unregistered broker 6", "broker", "unregister", "-b", bootstrap, "6")
			awaitQuorum(ctx, t, b, 5, 0)

			t.Log("a voter returns with a copy from its time as an observer")
			must.NoError(t, a.Stop(ctx))
			rejoinsFromOld(ctx, t, a)
			awaitQuorum(ctx, t, b, 4, 1)
			must.NoError(t, w.Stop(ctx))
			must.NoError(t, w.Verify(ctx, a.Client))
		})
	}
}

// rejoinsFromOld starts a stopped node on the data directory with the suffix .old, which must get a new replica id.
func rejoinsFromOld(ctx context.Context, t *testing.T, n *lab.Node) {
	t.Helper()
	newer := diskOf(t, n)
	must.NoError(t, os.RemoveAll(n.DataDir()))
	must.NoError(t, os.Rename(n.DataDir()+".old", n.DataDir()))
	older := diskOf(t, n)
	must.NoError(t, lab.StartNodes(ctx, n))
	if now := diskOf(t, n); now == older || now == newer {
		t.Errorf("node %d uses the replica id %s again", n.ID, now)
	}
}

// Ten peers are too many for a backend. The first five found the cluster, and observers replace them one by one,
// until the others have outlived every voter that they began with.
//
//test:long
func TestObserversReplaceTheFounders(t *testing.T) {
	c := start(t, lab.Options{Backend: backends[0], Nodes: 10, Kafka: threeCopies})
	ctx := within(t, 2*time.Minute)
	if voters, _ := awaitQuorum(ctx, t, c.Node(10), 5, 5); !slices.Equal(voters, []int{1, 2, 3, 4, 5}) {
		t.Errorf("the voters are %v, want the five lowest ids", voters)
	}
	wantNoPlugin(t, c.Nodes()[5:]...)
	last := grow(ctx, t, c, 1, "observer")[0] // its seeds are founders
	for id := 1; id <= 5; id++ {
		must.NoError(t, c.Node(id).Stop(ctx))
		must.NoError(t, c.Forget(id))
		must.NoError(t, lab.Await(ctx, "the removal of a voter", func(ctx context.Context) (bool, string) {
			_, errs, err := c.Run(ctx, "consensus", "remove", fmt.Sprint(id)) // there may be no leader yet
			return err == nil, errs
		}))
		awaitMembers(ctx, t, []*lab.Node{last}, id+1, id+2, id+3, id+4, id+5)
	}
	must.NoError(t, lab.Await(ctx, "the last observer to store the members", func(context.Context) (bool, string) {
		content, err := os.ReadFile(filepath.Join(last.DataDir(), "members.json"))
		return err == nil && strings.Contains(string(content), c.Node(10).Broker), string(content)
	}))
	must.NoError(t, last.Kill())
	must.NoError(t, lab.StartNodes(ctx, last))
	must.NoError(t, c.CreateTopic(ctx, last, "after", 6, 3, nil))
}

// Nodes that start together with the founders fill the two vacancies and no more. A sixth voter joins after a switch.
//
//test:long
func TestNodesJoinTogether(t *testing.T) {
	c, err := lab.New(lab.Options{Binary: binary, Dir: clusterDir(t), Backend: backends[1], Nodes: 3, Kafka: threeCopies})
	must.NoError(t, err)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(c.Logs(30))
		}
		must.NoError(t, c.Close())
	})
	ctx := within(t, 2*time.Minute)
	joiners, err := c.Grow(9, "")
	must.NoError(t, err)
	for _, n := range append(joiners, c.Node(1), c.Node(2)) {
		must.NoError(t, n.Start())
	}
	must.NoError(t, joiners[0].AwaitReady(ctx)) // no joiner replaces the last founder
	must.NoError(t, c.Node(3).Start())
	for _, n := range c.Nodes() {
		must.NoError(t, n.AwaitReady(ctx))
	}
	voters, _ := awaitQuorum(ctx, t, c.Node(1), 5, 7)
	awaitMembers(ctx, t, c.Nodes(), voters...)

	must.NoError(t, c.Switch(ctx, backends[0]))
	late, err := c.Grow(1, "voter")
	must.NoError(t, err)
	must.NoError(t, late[0].SetBackend(backends[1])) // it runs the cluster's backend all the same
	must.NoError(t, lab.StartNodes(ctx, late...))
	awaitMembers(ctx, t, late, append(voters, late[0].ID)...)
}

// A member that returns with a copy of its disk from before a switch rejoins instead of waiting for a leader. An observer
// keeps its partitions through that, and through a change of backend in a stopped cluster.
//
//test:long
func TestOutdatedLogs(t *testing.T) {
	c := start(t, lab.Options{Backend: backends[0], Nodes: 3})
	ctx := within(t, 2*time.Minute)
	members, n := c.Nodes(), c.Node(3)
	observer := grow(ctx, t, c, 1, "observer")[0]
	must.NoError(t, c.CreateTopicOn(ctx, "kept", 1, observer))
	w, err := lab.StartWorkload(ctx, c.Bootstrap(), "kept", 1, faultRate, 1)
	must.NoError(t, err)
	must.NoError(t, w.AwaitProgress(ctx, 50))
	must.NoError(t, w.Stop(ctx))

	must.NoError(t, n.Stop(ctx))
	must.NoError(t, os.CopyFS(n.DataDir()+".old", os.DirFS(n.DataDir())))
	must.NoError(t, lab.StartNodes(ctx, n))
	must.NoError(t, c.Switch(ctx, backends[1]))
	must.NoError(t, n.Stop(ctx))
	rejoinsFromOld(ctx, t, n)
	awaitMembers(ctx, t, members, 1, 2, 3)

	stopTogether(ctx, t, c)
	for _, m := range members {
		must.NoError(t, m.SetBackend(backends[0]))
	}
	offline(ctx, t, c.Nodes(), 0, "The new log is on "+backends[0], "snapshot", "restore")
	must.NoError(t, c.Start(ctx))
	must.NoError(t, w.Verify(ctx, observer.Client))
}
