package hashicorpraft

import (
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/dnsfallback"
	"github.com/quorate/quorate/consensus/sdk/peers/endpoint"
)

// layer is the raft.StreamLayer for a group from open to close. The library closes it
// with its transport, while the listener stays open so that the group can be reopened.
//
// The library never closes connections that are in use, and waits several seconds for a
// frozen peer. The layer tracks them so that a stop can close them.
type layer struct {
	*streams
	group    consensus.GroupID
	owner    func(raft.ServerAddress) uint64
	lost     func()                      // called when a replica's last connection closes; must not block; may be nil
	book     atomic.Pointer[addressBook] // nil until the group has set it
	accepted chan net.Conn
	ctx      context.Context // cancelled by cut
	cancel   context.CancelFunc
	closing  sync.Once
	closed   chan struct{}

	mu      sync.Mutex
	conns   map[net.Conn]struct{} // open connections in both directions
	inbound map[uint64]int        // accepted connections, by replica
}

var _ raft.StreamLayer = (*layer)(nil)

// open returns a layer for a group. It uses owner to map an address to a replica, and
// calls lost when a replica's last connection closes.
func (s *streams) open(group consensus.GroupID, owner func(raft.ServerAddress) uint64, lost func()) *layer {
	l := &layer{
		streams: s, group: group, owner: owner, lost: lost, accepted: make(chan net.Conn), closed: make(chan struct{}),
		conns: map[net.Conn]struct{}{}, inbound: map[uint64]int{},
	}
	l.ctx, l.cancel = context.WithCancel(s.ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.layers[group] = l
	return l
}

// arrived counts a replica's connection until it closes. The group is notified when the
// last one closes, since the replica may be its leader.
func (l *layer) arrived(c *tracked) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.inbound[c.replica]++
	c.forget = func() {
		l.mu.Lock()
		left := l.inbound[c.replica] - 1
		l.inbound[c.replica] = left
		if left == 0 {
			delete(l.inbound, c.replica)
		}
		l.mu.Unlock()
		if left == 0 && l.lost != nil && l.ctx.Err() == nil {
			l.lost()
		}
	}
}

// connected reports whether a replica has a connection to this group.
func (l *layer) connected(replica uint64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.inbound[replica] > 0
}

// take passes an accepted connection to the library. It returns false if the layer was
// cut.
func (l *layer) take(conn *tracked) bool {
	l.arrived(conn)
	held := l.hold(conn)
	select {
	case l.accepted <- held:
		return true
	case <-l.ctx.Done():
		return false
	}
}

// Accept implements net.Listener for the library.
func (l *layer) Accept() (net.Conn, error) {
	select {
	case conn := <-l.accepted:
		return conn, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Dial implements raft.StreamLayer.
func (l *layer) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	replica := consensus.NoLeader
	if l.owner != nil {
		replica = l.owner(address)
	}
	conn, err := dnsfallback.Within(l.ctx, timeout, func(ctx context.Context) (net.Conn, error) {
		return l.dial(ctx, string(address), replica, l.group)
	})
	if err != nil {
		return nil, err
	}
	return l.hold(conn), nil
}

// Close implements net.Listener. It also closes the layer's connections.
func (l *layer) Close() error {
	l.cut()
	l.closing.Do(func() { close(l.closed) })
	return nil
}

// withdraw makes the listener reply that the group is not open. It must precede the closing of any
// connection: a follower probes at once, and would take another reply for a sign of life.
func (l *layer) withdraw() {
	l.streams.mu.Lock()
	defer l.streams.mu.Unlock()
	if l.layers[l.group] == l {
		delete(l.layers, l.group)
	}
}

// cut closes all current and future connections. Accept keeps blocking, because the
// library would treat its return as a failure.
func (l *layer) cut() {
	l.withdraw()
	l.cancel()
	l.mu.Lock()
	conns := slices.Collect(maps.Keys(l.conns))
	l.mu.Unlock()
	for _, c := range conns {
		_ = c.Close() // its user gets an error
	}
}

// hold remembers conn until it is closed.
func (l *layer) hold(conn net.Conn) *held {
	l.mu.Lock()
	l.conns[conn] = struct{}{}
	l.mu.Unlock()
	if l.ctx.Err() != nil {
		_ = conn.Close() // already shut down; its user gets an error
	}
	return &held{Conn: conn, layer: l}
}

type held struct {
	net.Conn
	layer *layer
}

// Close closes the connection; it may be closed already.
func (h *held) Close() error {
	h.layer.mu.Lock()
	delete(h.layer.conns, h.Conn)
	h.layer.mu.Unlock()
	return h.Conn.Close()
}

// dial connects to a group of the replica at address.
func (s *streams) dial(ctx context.Context, address string, replica uint64, group consensus.GroupID) (net.Conn, error) {
	traffic := s.trafficWith(replica)
	select {
	case traffic.dials <- struct{}{}:
		defer func() { <-traffic.dials }()
	case <-ctx.Done():
		return nil, fmt.Errorf("dial %s: %w", address, ctx.Err())
	}
	var counted net.Conn
	_, err := s.endpoint.Dial(ctx, address, replica, func(conn *endpoint.Conn) error {
		counted = traffic.count(conn)
		return preamble{cluster: s.digest, from: s.self, to: replica, group: group}.send(counted)
	})
	if err != nil {
		return nil, err
	}
	return counted, nil
}
