//go:build integration

package cluster

import (
	"context"
	"net"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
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
