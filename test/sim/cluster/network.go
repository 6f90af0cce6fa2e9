package cluster

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/quorate/quorate/core/sleep"
)

const (
	clientHost     = 0 // brokers run on hosts 1 and up
	clientPort     = 9092
	clusterPort    = 7001
	ephemeralPort  = 40000
	backlog        = 128
	wireLatency    = 2 * time.Millisecond
	retransmission = 300 * time.Millisecond
)

// address names a port of a host. No real socket is ever bound to it.
func address(host, port int) *net.TCPAddr {
	return &net.TCPAddr{IP: net.IPv4(127, 0, 1, byte(host)), Port: port}
}

// network behaves like TCP: each connection keeps its order, and a cut link delays data until
// it heals. Connections then resume one by one, so old requests can arrive after newer ones.
type network struct {
	seed           seed
	cut            [guestHost + 1][guestHost + 1]period // indexed by sending and receiving host
	narrow, lossy  [guestHost + 1]period                // a host's links to the other brokers lose large packets, or any
	blocked        [guestHost + 1][portKinds]period     // other brokers cannot reach these ports of a host
	refusesClients [guestHost + 1]atomic.Bool
	distance       time.Duration // added to each packet between brokers
	backsOff       bool          // held data waits for TCP's doubled timer, even after its link has healed

	mu        sync.Mutex // also guards all connections
	listeners map[string]*listener
	conns     []*conn // the open ones; a map would order them by their addresses, which vary between runs
}

func newNetwork(s seed, p plan) *network {
	return &network{seed: s, distance: p.distance, backsOff: p.ordeal != nil, listeners: map[string]*listener{}}
}

// reset breaks all connections of a host, and discards its data that has not arrived yet.
func (n *network) reset(host int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, c := range slices.Clone(n.conns) {
		if c.owner.host == host {
			c.peer.inbox = nil
			c.shut(syscall.ECONNRESET)
		}
	}
}

// sockets is one process's access to the network.
type sockets struct {
	net    *network
	host   int
	closed bool
}

// close does what the kernel does when the process dies.
func (s *sockets) close() {
	s.net.mu.Lock()
	defer s.net.mu.Unlock()
	s.closed = true
	for _, c := range slices.Clone(s.net.conns) {
		if c.owner == s {
			c.shut(net.ErrClosed)
		}
	}
	for _, l := range s.net.listeners {
		if l.owner == s {
			l.shut()
		}
	}
}

func (s *sockets) listen(addr string) (net.Listener, error) {
	at, err := netip.ParseAddrPort(addr)
	if err != nil {
		return nil, err
	}
	s.net.mu.Lock()
	defer s.net.mu.Unlock()
	if s.closed {
		return nil, net.ErrClosed
	}
	l := &listener{owner: s, addr: net.TCPAddrFromAddrPort(at), pending: make(chan *conn, backlog)}
	s.net.listeners[addr] = l
	return l, nil
}

func (s *sockets) dial(ctx context.Context, addr string) (net.Conn, error) {
	at, err := netip.ParseAddrPort(addr)
	if err != nil {
		return nil, err
	}
	n, host := s.net, int(at.Addr().As4()[3])
	if !sleep.For(ctx, max(n.delay(s.host, host, int(at.Port()), 0), n.delay(host, s.host, ephemeralPort, 1))) {
		return nil, ctx.Err()
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	l := n.listeners[addr]
	switch {
	case s.closed:
		return nil, net.ErrClosed
	case l == nil:
		return nil, syscall.ECONNREFUSED
	case len(l.pending) == backlog:
		return nil, syscall.ETIMEDOUT
	}
	near, far := newConn(s, ephemeralPort), newConn(l.owner, l.addr.Port)
	near.peer, far.peer = far, near
	l.pending <- far
	return near, nil
}

type listener struct {
	owner   *sockets
	addr    *net.TCPAddr
	pending chan *conn
}

func (l *listener) Addr() net.Addr { return l.addr }

func (l *listener) Accept() (net.Conn, error) {
	if c, ok := <-l.pending; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}

func (l *listener) Close() error {
	l.owner.net.mu.Lock()
	defer l.owner.net.mu.Unlock()
	l.shut()
	return nil
}

func (l *listener) shut() {
	if l.owner.net.listeners[l.addr.String()] != l {
		return
	}
	delete(l.owner.net.listeners, l.addr.String())
	close(l.pending)
	for c := range l.pending {
		c.shut(net.ErrClosed)
	}
}
