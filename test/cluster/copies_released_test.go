//go:build integration

package cluster

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/releases"
)

// watchAddresses stands in for stopped nodes. The function that it returns fails the test if anything has dialled them.
func watchAddresses(t *testing.T, addresses ...string) (wantUndialled func()) {
	var dialled atomic.Value
	var listeners []net.Listener
	for _, address := range addresses {
		l, err := net.Listen("tcp", address)
		must.NoError(t, err)
		t.Cleanup(func() { l.Close() })
		listeners = append(listeners, l)
		go func() {
			if conn, err := l.Accept(); err == nil {
				dialled.Store(address)
				conn.Close()
				l.Close()
			}
		}()
	}
	return func() {
		t.Helper()
		for _, l := range listeners {
			l.Close()
		}
		if address := dialled.Load(); address != nil {
			t.Errorf("a copy has dialled %v of the originals' %v", address, addresses)
		}
	}
}

// unlist removes one of three voters from another's config file.
func unlist(t *testing.T, n *lab.Node, id int) {
	setKey(t, n, 2, "kafka", "default.replication.factor")
	setKey(t, n, 2, "kafka", "offsets.topic.replication.factor")
	must.NoError(t, n.Edit(func(file map[string]any) {
		for _, section := range []string{"cluster", "consensus"} {
			peers, _ := file[section].(map[string]any)["peers"].(map[any]any)
			delete(peers, id)
		}
	}))
}

func levelSixRelease(t *testing.T) string {
	released, err := releases.Binary("f82efde0", "../../bin/releases")
	if errors.Is(err, releases.ErrNoHistory) {
		t.Skipf("SKIPPED, and so not tested: copies of an earlier release's disks: %v", err)
	}
	must.NoError(t, err)
	return released
}

// The originals run the last release without addresses in its identity files. Voter 3 and observer 5 are not copied.
//
//test:dist
func TestCopiesAtLevelSixStayApart(t *testing.T) {
	released := levelSixRelease(t)
	for _, backend := range backends {
		t.Run(backend, func(t *testing.T) {
			t.Parallel()
			ctx := within(t, time.Minute)
			c := tally{newCluster(t, lab.Options{Backend: backend, Nodes: 3, Kafka: map[string]any{"min.insync.replicas": 1}}), t, map[string]int{}}
			c.Binary = released
			must.NoError(t, c.Start(ctx))
			c.create(ctx, "observed", lab.ISR, append(grow(ctx, t, c.Cluster, 2, "observer"), c.Node(1))...)
			c.fillEveryKindOfTopic(ctx)
			c.stopEach(ctx, c.Node(5), c.Node(4), c.Node(3), c.Node(2), c.Node(1)) // so that the copied voters can lead

			moved := c.copied(ctx, c.Node(1), c.Node(2), c.Node(4))
			unused := c.copied(ctx, c.Node(4)).Node(4)
			moved.written = map[string]int{"isr-3": 100, "carried-3": 100, "observed": 100}
			voters, observer := moved.Nodes()[:2], moved.Node(4)
			for _, n := range voters {
				unlist(t, n, 3)
			}
			wantUndialled := watchAddresses(t, c.Node(3).Raft, c.Node(5).Broker)
			for range 2 {
				must.NoError(t, lab.StartNodes(ctx, voters...))
				must.NoError(t, lab.StartNodes(ctx, observer))
				moved.writeMany(ctx, 7)
				endNodes(ctx, t, moved.Cluster)
			}
			wantUndialled()

			must.NoError(t, lab.StartNodes(ctx, c.Nodes()[:3]...))
			must.NoError(t, unused.Start())
			c.awaitUnready(ctx, unused, saysMaybeCopy)
			must.NoError(t, unused.End())
			must.NoError(t, observer.Start())
			for _, n := range voters {
				refusalOf(ctx, t, n, saysCopy)
			}
			before := diskOf(t, c.Node(4))
			must.NoError(t, lab.StartNodes(ctx, c.Nodes()[3:]...))
			c.wantUsable(ctx)
			if diskOf(t, c.Node(3)) != "3" || diskOf(t, c.Node(4)) != before {
				t.Error("an original has rejoined")
			}

			// Without the originals, it is a move.
			endNodes(ctx, t, c.Cluster)
			must.NoError(t, lab.StartNodes(ctx, voters...))
			must.NoError(t, observer.AwaitReady(ctx))
			moved.wantUsable(ctx)
		})
	}
}

// The others move while node 3 is down, and do not list it. It returns at its old addresses.
//
//test:long
func TestMemberThatWasLeftBehindReturns(t *testing.T) {
	withTally(t, lab.Options{Nodes: 3}, func(ctx context.Context, t *testing.T, c tally) {
		late := c.Node(3)
		c.create(ctx, "orders", lab.ISR, c.Nodes()...)
		c.write(ctx)
		c.stopEach(ctx, c.Nodes()...)
		for _, n := range late.Others() {
			must.NoError(t, c.Readdress(n))
		}
		for _, n := range late.Others() {
			unlist(t, n, late.ID)
		}
		must.NoError(t, lab.StartNodes(ctx, late.Others()...))
		must.NoError(t, lab.StartNodes(ctx, late))
		c.stopEach(ctx, c.Node(1))
		c.wantUsable(ctx)
	})
}

// At that level an observer's directory does not say where it ran, and the members do not tell it in their greetings.
//
//test:dist
func TestObserverAtLevelSixLearnsWhetherItMoved(t *testing.T) {
	t.Parallel()
	c := tally{newCluster(t, lab.Options{Backend: backends[0], Nodes: 3}), t, map[string]int{}}
	c.Binary = levelSixRelease(t)
	ctx := within(t, time.Minute)
	must.NoError(t, c.Start(ctx))
	original := grow(ctx, t, c.Cluster, 1, "observer")[0]
	c.create(ctx, "observed", lab.ISR, original)
	c.write(ctx)
	before, clone := diskOf(t, original), c.cloned(ctx, original)
	refusalOf(ctx, t, clone, saysCopy)

	early := c.cloned(ctx, original)
	c.stopEach(ctx, original.Others()...)
	must.NoError(t, early.Start())
	c.awaitUnready(ctx, early, "have not answered")
	must.NoError(t, lab.StartNodes(ctx, original.Others()...))
	wantRefusal(ctx, t, early, "a copy")

	c.stopEach(ctx, original)
	c.Binary = binary
	for _, absent := range clone.Others() {
		setKey(t, original, absent.Broker, "cluster", "peers", absent.ID)
	}
	must.NoError(t, lab.StartNodes(ctx, original))
	c.wantUsable(ctx)
	if diskOf(t, original) != before {
		t.Error("the original has rejoined")
	}
}

// After a switch, no config file has the backend's addresses.
//
//test:long
func TestMovedBackendDialsNoOriginal(t *testing.T) {
	withTally(t, lab.Options{Nodes: 3}, func(ctx context.Context, t *testing.T, c tally) {
		next := backends[1-slices.Index(backends, c.Backend)]
		c.create(ctx, "orders", lab.ISR, c.Nodes()...)
		must.NoError(t, c.Switch(ctx, next))
		c.write(ctx)
		c.stopEach(ctx, c.Nodes()...)
		moved := c.copied(ctx, c.Nodes()...)
		var addresses []string
		for _, n := range c.Nodes() {
			log, err := n.Log()
			must.NoError(t, err)
			addresses = append(addresses, n.Raft, namedIn(t, log, "plugin="+next+` .*peer_address=(\S+)`))
			must.NoError(t, moved.Node(n.ID).SetBackend(next))
		}
		wantUndialled := watchAddresses(t, addresses...)
		must.NoError(t, lab.StartNodes(ctx, moved.Nodes()...))
		moved.wantUsable(ctx)
		wantUndialled()
	})
}
