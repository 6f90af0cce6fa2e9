//go:build integration

package cluster

import (
	"context"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

const (
	saysEmpty        = "set cluster/join: true to bring the node back with a new replica"
	saysOldCopy      = "is an old copy"
	saysForeign      = "another founding"
	saysFoundedAgain = "has founded a second cluster"
)

func (c tally) stopEach(ctx context.Context, nodes ...*lab.Node) {
	c.t.Helper()
	for _, n := range nodes {
		must.NoError(c.t, n.Stop(ctx))
	}
}

// awaitUnready waits until /readyz gives a reason.
func (c tally) awaitUnready(ctx context.Context, n *lab.Node, reason string) {
	c.t.Helper()
	must.NoError(c.t, lab.Await(ctx, fmt.Sprintf("node %d to be unready because of %q", n.ID, reason), func(ctx context.Context) (bool, string) {
		ready, why := n.Ready(ctx)
		if !n.Running() {
			c.t.Fatal(why)
		}
		return !ready && strings.Contains(why, reason), why
	}))
}

// unmount hides a node's data directory, and returns the function that puts it back.
func (c tally) unmount(n *lab.Node) (mount func()) {
	c.t.Helper()
	hidden := filepath.Join(c.t.TempDir(), "volume")
	must.NoError(c.t, os.Rename(n.DataDir(), hidden))
	return func() {
		must.NoError(c.t, os.RemoveAll(n.DataDir()))
		must.NoError(c.t, os.Rename(hidden, n.DataDir()))
	}
}

// snapshot copies a part of a node's data directory, and returns the function that puts the copy in its place.
func (c tally) snapshot(ctx context.Context, n *lab.Node, part string) (rollBack func()) {
	c.t.Helper()
	dir, saved := filepath.Join(n.DataDir(), part), filepath.Join(c.t.TempDir(), "copy")
	if n.Running() {
		must.NoError(c.t, n.Pause())
		defer func() { must.NoError(c.t, n.Resume()) }()
	}
	must.NoError(c.t, exec.CommandContext(ctx, "cp", "-a", dir, saved).Run())
	return func() {
		must.NoError(c.t, os.RemoveAll(dir))
		must.NoError(c.t, os.Rename(saved, dir))
	}
}

// wantRejoined waits until n votes with a later replica than before, and every record is there.
func (c tally) wantRejoined(ctx context.Context, n *lab.Node, before uint64) (replica uint64) {
	c.t.Helper()
	must.NoError(c.t, n.AwaitReady(ctx))
	if replica = awaitMembers(ctx, c.t, c.Nodes(), runningIDs(c.Cluster)...)[n.ID]; replica <= before {
		c.t.Errorf("node %d votes as replica %d, want a later one than %d", n.ID, replica, before)
	}
	c.verify(ctx)
	return replica
}

// The empty founder led the second topic, and with node 1 it would be a majority that lacks it.
func TestDiskEmptyFounderIsRefused(t *testing.T) {
	withTally(t, lab.Options{Nodes: 3, Kafka: map[string]any{"wal.sync": "interval"}}, func(ctx context.Context, t *testing.T, c tally) {
		behind, complete, emptied := c.Node(1), c.Node(2), c.Node(3)
		c.create(ctx, "early", lab.ISR, c.Nodes()...)
		c.stopEach(ctx, behind)
		c.create(ctx, "late", lab.ISR, emptied, complete)
		c.write(ctx)
		endNodes(ctx, t, c.Cluster)
		must.NoError(t, os.RemoveAll(emptied.DataDir()))

		must.NoError(t, emptied.Start())
		c.awaitUnready(ctx, emptied, "a new cluster needs a majority")
		wantNoPlugin(t, emptied)
		must.NoError(t, behind.Start())
		wantRefusal(ctx, t, emptied, saysEmpty)
		must.NoError(t, emptied.Rejoin(behind))
		must.NoError(t, lab.StartNodes(ctx, emptied, complete))
		c.wantRejoined(ctx, emptied, 3)
	})
}

func TestDiskTwoFoundingsRefuseEachOther(t *testing.T) {
	withTally(t, lab.Options{Nodes: 3, SnapshotEntries: 20, RetainEntries: 1}, func(ctx context.Context, t *testing.T, c tally) {
		c.create(ctx, "first", lab.ISR, c.Nodes()...)
		c.write(ctx)
		endNodes(ctx, t, c.Cluster)
		mountOne, mountTwo := c.unmount(c.Node(1)), c.unmount(c.Node(2))
		must.NoError(t, lab.StartNodes(ctx, c.Node(1), c.Node(2)))

		must.NoError(t, c.Node(3).Start())
		c.awaitUnready(ctx, c.Node(3), saysForeign)
		for _, n := range c.Nodes() {
			c.awaitLog(ctx, n, saysForeign)
		}
		must.NoError(t, c.Node(1).AwaitReady(ctx))

		must.NoError(t, c.Node(1).Kill())
		must.NoError(t, c.Node(2).Kill())
		must.NoError(t, lab.Await(ctx, "the plugins to exit", func(context.Context) (bool, string) {
			pids, err := c.Node(1).Plugins()
			more, _ := c.Node(2).Plugins()
			return err == nil && len(pids)+len(more) == 0, fmt.Sprint(pids, more, err)
		}))
		mountOne()
		mountTwo()
		must.NoError(t, lab.StartNodes(ctx, c.Node(1), c.Node(2)))
		must.NoError(t, c.Node(3).AwaitReady(ctx))
		c.verify(ctx)
	})
}

// The first node's file names no peers, so on an empty disk it founds a cluster again. The others stop it when they meet it.
func TestDiskGrownFirstNodeFoundsAlone(t *testing.T) {
	withTally(t, lab.Options{Nodes: 1, Joinable: true}, func(ctx context.Context, t *testing.T, c tally) {
		first, joined := c.Node(1), grow(ctx, t, c.Cluster, 2, "voter")
		awaitMembers(ctx, t, c.Nodes(), 1, 2, 3)
		c.create(ctx, "early", lab.ISR, c.Nodes()...)
		c.write(ctx)
		endNodes(ctx, t, c.Cluster)
		must.NoError(t, os.RemoveAll(first.DataDir()))
		must.NoError(t, lab.StartNodes(ctx, first))
		must.NoError(t, lab.StartNodes(ctx, joined...))
		wantRefusal(ctx, t, first, saysFoundedAgain)
		c.verify(ctx)

		t.Log("it stays down without them, until a restore lets it continue by itself")
		c.stopEach(ctx, joined...)
		must.NoError(t, first.Start())
		wantRefusal(ctx, t, first, saysFoundedAgain)
		offline(ctx, t, []*lab.Node{first}, 0, "Restored", "snapshot", "restore")
		must.NoError(t, lab.StartNodes(ctx, first))
		c.stopEach(ctx, first)

		t.Log("on an empty directory, it joins them")
		must.NoError(t, os.RemoveAll(first.DataDir()), first.Rejoin(joined...))
		must.NoError(t, c.Start(ctx))
		c.wantRejoined(ctx, first, 1)
	})
}

// The copy is taken while the node runs, and starts before any node that knows better.
func TestDiskOlderCopyRejoinsWithItsPartitions(t *testing.T) {
	withTally(t, lab.Options{Nodes: 3, Kafka: map[string]any{"min.insync.replicas": 1}}, func(ctx context.Context, t *testing.T, c tally) {
		older := c.Node(3)
		c.create(ctx, "only", lab.ISR, older)
		c.write(ctx)
		rollBack := c.snapshot(ctx, older, "")
		later := tally{c.Cluster, t, map[string]int{}}
		later.create(ctx, "later", lab.ISR, older, c.Node(1), c.Node(2))
		later.write(ctx)
		// The peers must have recorded a later state: a copy from the last half second before they crash goes unnoticed.
		c.stopEach(ctx, older)
		must.NoError(t, lab.StartNodes(ctx, older))
		awaitReplicated(ctx, t, c.Cluster, "later")
		c.stopEach(ctx, older)
		endNodes(ctx, t, c.Cluster)
		rollBack()

		must.NoError(t, older.Start())
		c.awaitUnready(ctx, older, "does not know of a leader")
		must.NoError(t, c.Node(1).Start())
		c.awaitUnready(ctx, older, saysOldCopy)
		must.NoError(t, lab.StartNodes(ctx, c.Node(2)))
		c.wantRejoined(ctx, older, 3)
		later.verify(ctx)
	})
}

func TestDiskMetadataLogIsRepairedFromTheOthers(t *testing.T) {
	withTally(t, lab.Options{Nodes: 3, TopicLimits: noCheckpoints, Kafka: map[string]any{"min.insync.replicas": 1}}, func(ctx context.Context, t *testing.T, c tally) {
		n, log := c.Node(3), filepath.Join("consensus", c.Backend)
		c.stopEach(ctx, n)
		rollBack := c.snapshot(ctx, n, log)
		must.NoError(t, lab.StartNodes(ctx, n))
		c.stopEach(ctx, n) // records a position beyond the copy, which a crash within half a second would not
		must.NoError(t, lab.StartNodes(ctx, n))
		c.create(ctx, "only", lab.ISR, n)
		c.create(ctx, "carried", c.Backend, c.Nodes()...)
		c.create(ctx, "carried-alone", c.Backend, n)
		c.write(ctx)

		endNodes(ctx, t, c.Cluster)
		rollBack()
		must.NoError(t, c.Start(ctx))
		replica := c.wantRejoined(ctx, n, 3)

		for _, spoil := range []func(string) error{spoilSegments, os.RemoveAll} {
			c.stopEach(ctx, n)
			must.NoError(t, spoil(filepath.Join(n.DataDir(), log)))
			must.NoError(t, n.Start())
			replica = c.wantRejoined(ctx, n, replica)
		}
		if kept, _ := filepath.Glob(filepath.Join(n.DataDir(), log+".before-*")); len(kept) != 2 {
			t.Errorf("set aside %v, want the older and the damaged log", kept)
		}
	})
}

// spoilSegments flips a bit near the start of every segment of a backend's log.
func spoilSegments(dir string) error {
	return filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".seg" {
			return err
		}
		content, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		content[200] ^= 1
		return os.WriteFile(path, content, 0o600)
	})
}

func TestDiskObserversRefuseMetadataThatWentBack(t *testing.T) {
	withTally(t, lab.Options{Nodes: 1, Joinable: true}, func(ctx context.Context, t *testing.T, c tally) {
		voter, observers := c.Node(1), grow(ctx, t, c.Cluster, 2, "observer")
		rollBack := c.snapshot(ctx, voter, "")
		c.create(ctx, "later", lab.ISR, observers...)
		c.write(ctx)
		c.stopEach(ctx, observers[0], observers[1], voter)
		mount := c.unmount(voter)
		rollBack()
		must.NoError(t, observers[0].Start())
		must.NoError(t, lab.StartNodes(ctx, voter))
		must.NoError(t, observers[1].Start())
		for _, n := range observers {
			wantRefusal(ctx, t, n, "has gone back without a restore")
		}

		endNodes(ctx, t, c.Cluster)
		must.NoError(t, os.RemoveAll(voter.DataDir()))
		must.NoError(t, lab.StartNodes(ctx, voter))
		must.NoError(t, observers[0].Start())
		wantRefusal(ctx, t, voter, saysFoundedAgain)

		endNodes(ctx, t, c.Cluster)
		mount()
		must.NoError(t, c.Start(ctx))
		c.verify(ctx)
	})
}

func TestDiskRefusedJoinChangesNothing(t *testing.T) {
	withTally(t, lab.Options{Nodes: 3, Kafka: map[string]any{"min.insync.replicas": 1}}, func(ctx context.Context, t *testing.T, c tally) {
		n := grow(ctx, t, c.Cluster, 1, "voter")[0]
		before := awaitMembers(ctx, t, c.Nodes(), 1, 2, 3, 4)
		c.create(ctx, "only", lab.ISR, n)
		c.write(ctx)
		c.stopEach(ctx, n)
		mount := c.unmount(n)
		must.NoError(t, n.Start())
		c.awaitUnready(ctx, n, "find its data directory")
		c.stopEach(ctx, n)
		mount()
		must.NoError(t, lab.StartNodes(ctx, n))
		if after := awaitMembers(ctx, t, c.Nodes(), 1, 2, 3, 4); !maps.Equal(after, before) {
			t.Errorf("the replicas are %v, want %v as before", after, before)
		}
		c.verify(ctx)
	})
}

// The learner is registered, and the new leader has not seen it arrive.
//
//test:long
func TestDiskLearnerIsNotReplacedAfterARestart(t *testing.T) {
	withTally(t, lab.Options{Nodes: 5}, func(ctx context.Context, t *testing.T, c tally) {
		leader, err := c.AwaitController(ctx)
		must.NoError(t, err)
		says(ctx, t, c.Cluster, true, "", "consensus", "demote", fmt.Sprint(leader.Others()[0].ID))
		endNodes(ctx, t, c.Cluster)
		must.NoError(t, c.Start(ctx))
		c.awaitLog(ctx, grow(ctx, t, c.Cluster, 1, "")[0], "expects this node as an observer")
		status, err := leader.Consensus(ctx)
		must.NoError(t, err)
		if len(status.Config.Members) != 5 {
			t.Errorf("the members are %s, want the five founders", members(status))
		}
	})
}

// A founder that starts late can claim its replica once, also behind proxies and TLS.
//
//test:long
func TestLateFounder(t *testing.T) {
	withTally(t, lab.Options{Nodes: 3, Proxies: true, ClusterTLS: true}, func(ctx context.Context, t *testing.T, c tally) {
		endNodes(ctx, t, c.Cluster)
		for _, n := range c.Nodes() {
			must.NoError(t, os.RemoveAll(n.DataDir()))
		}
		late := c.Node(1)
		must.NoError(t, lab.StartNodes(ctx, late.Others()...))
		must.NoError(t, lab.StartNodes(ctx, late))
		if replica := awaitMembers(ctx, t, c.Nodes(), 1, 2, 3)[1]; replica != 1 {
			t.Errorf("the late founder is replica %d, want 1", replica)
		}
		c.stopEach(ctx, late)
		must.NoError(t, os.RemoveAll(late.DataDir()))
		must.NoError(t, late.Start())
		wantRefusal(ctx, t, late, saysEmpty)
	})
}

// Only node 2 knows that node 3 is an older copy, and it comes too late. It must not give up what it has.
func TestWitnessOfAnOlderCopyComesLate(t *testing.T) {
	withTally(t, lab.Options{Nodes: 3}, func(ctx context.Context, t *testing.T, c tally) {
		behind, witness, older := c.Node(1), c.Node(2), c.Node(3)
		c.stopEach(ctx, behind)
		rollBack := c.snapshot(ctx, older, "")
		c.create(ctx, "later", lab.ISR, witness, older)
		c.write(ctx)
		c.stopEach(ctx, older, witness)
		rollBack()
		must.NoError(t, lab.StartNodes(ctx, behind, older))
		must.NoError(t, witness.Start())
		wantRefusal(ctx, t, witness, "has continued from an old copy")
		log, err := witness.Log()
		must.NoError(t, err)
		if strings.Count(log, "backend started") != 1 {
			t.Fatal("the witness started its backend, whose log the other history can overwrite")
		}

		endNodes(ctx, t, c.Cluster)
		offline(ctx, t, []*lab.Node{witness}, 0, "recovered", "recover", "--yes", "--i-understand-that-data-may-be-lost")
		must.NoError(t, lab.StartNodes(ctx, witness))
		c.verify(ctx)
	})
}

// The empty mount point was admitted, so the real directory has a replica that no longer exists.
//
//test:long
func TestVolumeIsMountedLate(t *testing.T) {
	withTally(t, lab.Options{Nodes: 3}, func(ctx context.Context, t *testing.T, c tally) {
		for _, role := range []string{"voter", "observer"} {
			n := grow(ctx, t, c.Cluster, 1, role)[0]
			c.create(ctx, role, lab.ISR, n, c.Node(1), c.Node(2))
			c.write(ctx)
			c.stopEach(ctx, n)
			mount := c.unmount(n)
			must.NoError(t, lab.StartNodes(ctx, n))
			c.write(ctx)
			c.stopEach(ctx, n)
			mount()
			must.NoError(t, lab.StartNodes(ctx, n))
			awaitReplicated(ctx, t, c.Cluster, role)
		}
		awaitQuorum(ctx, t, c.Node(1), 4, 1)
		c.verify(ctx)
	})
}

//test:long
func TestLogWithoutAPositionIsCheckedOnceOpen(t *testing.T) {
	withTally(t, lab.Options{Nodes: 1}, func(ctx context.Context, t *testing.T, c tally) {
		n := c.Node(1) // an only voter stores no position beside its log
		c.stopEach(ctx, n)
		rollBack := c.snapshot(ctx, n, filepath.Join("consensus", c.Backend))
		must.NoError(t, c.Start(ctx))
		c.create(ctx, "plain", lab.ISR, n)
		c.create(ctx, "carried", c.Backend, n)
		c.write(ctx)
		file := c.backUp(ctx)
		c.stopEach(ctx, n)
		rollBack()
		refusalOf(ctx, t, n, "put the newest log back")
		c.restore(ctx, file)
		c.wantUsable(ctx)
	})
}
