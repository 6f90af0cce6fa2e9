//go:build integration

package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/protocol/adminrpc"
	"github.com/quorate/quorate/test/must"
)

func (c tally) recoverFrom(ctx context.Context, n *lab.Node) {
	c.t.Helper()
	offline(ctx, c.t, []*lab.Node{n}, 0, "recovered", "recover", "--yes", "--i-understand-that-data-may-be-lost")
	must.NoError(c.t, lab.StartNodes(ctx, n))
}

func (c tally) electUnclean(ctx context.Context, n *lab.Node, topic string) {
	c.t.Helper()
	must.NoError(c.t, c.SetReplication(ctx, lab.ISR, topic)) // one replica is no majority
	must.NoError(c.t, lab.Await(ctx, "an unclean election", func(ctx context.Context) (bool, string) {
		out, errs, err := c.Run(ctx, "topic", "elect", topic, "--unclean", "-b", n.Client)
		return err == nil && strings.Contains(out, "1 partition"), out + errs
	}))
}

// The survivor may have lost an unsynced tail, but the replicas that could tell will never return.
func TestDiskRecoveredSurvivorLeadsAlone(t *testing.T) {
	withTally(t, lab.Options{Nodes: 3, Kafka: map[string]any{"wal.sync": "interval", "min.insync.replicas": 1}}, func(ctx context.Context, t *testing.T, c tally) {
		c.create(ctx, "a", lab.ISR, c.Nodes()...)
		c.write(ctx)
		endNodes(ctx, t, c.Cluster)
		c.recoverFrom(ctx, c.Node(1))
		c.verify(ctx)
	})
}

// A removal from the metadata log says nothing about a node's partitions, which here confirm a replica that has crashed.
//
//test:long
func TestDiskRemovedVoterStaysACandidate(t *testing.T) {
	withTally(t, lab.Options{Nodes: 3, Kafka: map[string]any{"wal.sync": "interval"}}, func(ctx context.Context, t *testing.T, c tally) {
		crashed, removed := c.Node(2), c.Node(3)
		c.create(ctx, "a", lab.ISR, crashed, removed)
		c.create(ctx, "forced", lab.ISR, crashed, removed)
		c.write(ctx)
		endNodes(ctx, t, c.Cluster)
		must.NoError(t, lab.StartNodes(ctx, c.Node(1), crashed))
		says(ctx, t, c.Cluster, true, "", "consensus", "remove", "3")
		c.electUnclean(ctx, crashed, "forced")
		c.awaitLeader(ctx, -1, "a")

		must.NoError(t, os.Rename(filepath.Join(removed.DataDir(), "consensus", c.Backend), filepath.Join(c.Dir, "consensus")))
		must.NoError(t, lab.StartNodes(ctx, removed))
		c.verify(ctx)
	})
}

// The only voter could not rejoin, and has no need to.
func TestDiskLosesOnlyItsIdentityFile(t *testing.T) {
	withTally(t, lab.Options{Nodes: 1, Joinable: true}, func(ctx context.Context, t *testing.T, c tally) {
		voter, observer := c.Node(1), grow(ctx, t, c.Cluster, 1, "observer")[0]
		c.create(ctx, "only", lab.ISR, observer)
		c.write(ctx)
		endNodes(ctx, t, c.Cluster)
		must.NoError(t, os.Remove(filepath.Join(voter.DataDir(), "identity")))
		must.NoError(t, c.Start(ctx))
		c.verify(ctx)
	})
}

//test:long
func TestDiskObserverDoesNotRetireTheVoters(t *testing.T) {
	withTally(t, lab.Options{Nodes: 3}, func(ctx context.Context, t *testing.T, c tally) {
		observer := grow(ctx, t, c.Cluster, 1, "observer")[0]
		voters := observer.Others()
		c.create(ctx, "a", lab.ISR, voters...)
		c.write(ctx)
		endNodes(ctx, t, c.Cluster)
		var backups []func()
		for _, n := range voters {
			backups = append(backups, c.snapshot(ctx, n, ""))
		}
		must.NoError(t, lab.StartNodes(ctx, voters...)) // first, so that the observer finds all of them in their new runs
		must.NoError(t, lab.StartNodes(ctx, observer))
		c.stopEach(ctx, observer)
		endNodes(ctx, t, c.Cluster)
		for _, rollBack := range backups {
			rollBack()
		}

		must.NoError(t, observer.Start())
		must.NoError(t, voters[0].Start())
		c.awaitUnready(ctx, observer, "old copies")
		must.NoError(t, voters[1].Start())
		c.awaitUnready(ctx, voters[1], "observer 4 has seen")
		must.NoError(t, lab.StartNodes(ctx, voters[2]))
		wantRefusal(ctx, t, observer, "has gone back without a restore")
		c.verify(ctx)
	})
}

// writeUntilSnapshot writes until a backend's directory has a snapshot, so that its log no longer begins at the start.
func (c tally) writeUntilSnapshot(ctx context.Context, dir string) {
	c.t.Helper()
	must.NoError(c.t, lab.Await(ctx, "a snapshot", func(ctx context.Context) (found bool, _ string) {
		c.writeMany(ctx, 2000)
		err := fs.WalkDir(os.DirFS(dir), ".", func(path string, d fs.DirEntry, err error) error {
			found = found || err == nil && !d.IsDir() && strings.Contains(path, "snap")
			return err
		})
		return found, fmt.Sprint(err)
	}))
}

// withExternalSurvivor runs a test on a killed node whose external backend alone has the last records of the topic "a".
// The other two members of the loglet are lost.
func withExternalSurvivor(t *testing.T, test func(ctx context.Context, c tally, p puppet)) {
	for _, kind := range []string{fixed, "hashicorp-raft"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			p := newPuppet(t, "outsider", kind)
			c := tally{start(t, lab.Options{
				Backend: "etcd-raft", Nodes: 1, Joinable: true, Sections: map[string]lab.Section{p.name: p.section},
				TopicLimits: map[string]any{"checkpoint_interval": "1h", "checkpoint_bytes": 64 << 10},
				Kafka:       map[string]any{"min.insync.replicas": 1},
			}), t, map[string]int{}}
			ctx := within(t, time.Minute)
			lost := grow(ctx, t, c.Cluster, 2, "observer")
			c.create(ctx, "a", p.name, lost[0], lost[1], c.Node(1))
			c.writeUntilSnapshot(ctx, c.Node(1).TopicsDir(p.name))
			c.stopEach(ctx, lost[1])
			c.write(ctx)
			says(ctx, t, c.Cluster, true, "", "consensus", "snapshot", "save", filepath.Join(c.Dir, "metadata.qa"))
			endNodes(ctx, t, c.Cluster)
			test(ctx, c, p)
			c.verify(ctx)
		})
	}
}

//test:long
func TestDiskUncleanElectionReadsAnExternalLog(t *testing.T) {
	withExternalSurvivor(t, func(ctx context.Context, c tally, _ puppet) {
		must.NoError(c.t, lab.StartNodes(ctx, c.Node(1)))
		c.electUnclean(ctx, c.Node(1), "a")
	})
}

// wantUnreadLogSetAside recovers from a node whose backend for topics does not start, and then undoes that.
func (c tally) wantUnreadLogSetAside(ctx context.Context, n *lab.Node, backend string) {
	c.t.Helper()
	rollBack := c.snapshot(ctx, n, "")
	defer rollBack()
	size := diskUse(c.t, filepath.Join(n.TopicsDir(backend), "current"))
	offline(ctx, c.t, []*lab.Node{n}, 0, "cannot be read", "recover", "--yes", "--i-understand-that-data-may-be-lost")
	out, errs, err := c.Run(ctx, "aside", "list", "--data-dir", n.DataDir(), "-o", "json")
	var entries []adminrpc.Aside
	if err := errors.Join(err, json.Unmarshal([]byte(out), &entries)); err != nil {
		c.t.Fatalf("quorate aside list: %v\n%s", err, errs)
	}
	if !slices.ContainsFunc(entries, func(e adminrpc.Aside) bool {
		return e.Kind == adminrpc.BackendLog && strings.Contains(e.Name, backend) && diskUse(c.t, filepath.Join(n.DataDir(), e.Name)) == size
	}) {
		c.t.Errorf("the node has set aside %+v, want the log of %s with %d bytes", entries, backend, size)
	}
}

func TestDiskRecoverReadsAnExternalLog(t *testing.T) {
	withExternalSurvivor(t, func(ctx context.Context, c tally, p puppet) {
		p.order(c.t, "no-start")
		offline(ctx, c.t, c.Nodes()[:1], 0, "cannot be read, and will be set aside", "recover", "--dry-run")
		c.wantUnreadLogSetAside(ctx, c.Node(1), p.name)
		p.order(c.t, "")
		c.recoverFrom(ctx, c.Node(1))
		must.NoError(c.t, c.SetReplication(ctx, lab.ISR, "a"))
	})
}

//test:long
func TestDiskRestoreReadsAnExternalLogWithoutAMajority(t *testing.T) {
	withExternalSurvivor(t, func(ctx context.Context, c tally, _ puppet) {
		offline(ctx, c.t, c.Nodes()[:1], 0, "Restored", "snapshot", "restore", "--file", filepath.Join(c.Dir, "metadata.qa"), "--without", "2,3", "--timeout", "30s")
		must.NoError(c.t, lab.StartNodes(ctx, c.Node(1)))
		must.NoError(c.t, c.SetReplication(ctx, lab.ISR, "a"))
	})
}
