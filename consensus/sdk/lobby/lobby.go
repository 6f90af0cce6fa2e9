// Package lobby limits the connections that a listener holds open for unauthenticated peers.
//
// Without a limit, anyone who can reach the port can exhaust the process's file descriptors. Refusing
// connections at the limit would lock out legitimate peers instead, so a full lobby makes room by
// closing the oldest connection of the host that has the most.
package lobby

import (
	"net"
	"net/netip"
	"slices"
	"sync"
)

// Lobby tracks unauthenticated connections. It is safe for concurrent use.
type Lobby struct {
	capacity int

	mu      sync.Mutex
	waiting []visitor // oldest first
	perHost map[netip.Addr]int
}

type visitor struct {
	conn net.Conn
	host netip.Addr // zero unless conn is a TCP connection
}

// New returns a lobby for the given number of connections, which must be positive.
func New(capacity int) *Lobby {
	return &Lobby{capacity: capacity, perHost: map[netip.Addr]int{}}
}

// Enter adds a newly accepted connection, and reports whether it closed another to make room. Pass the
// socket rather than a TLS connection, whose Close can block.
func (l *Lobby) Enter(conn net.Conn) (evicted bool) {
	v := visitor{conn: conn}
	if tcp, ok := conn.RemoteAddr().(*net.TCPAddr); ok {
		v.host = tcp.AddrPort().Addr().Unmap()
	}
	victim := l.add(v)
	if victim != nil {
		_ = victim.Close() // its owner sees the error on the next read
	}
	return victim != nil
}

// add returns the connection that v displaces, or nil.
func (l *Lobby) add(v visitor) (victim net.Conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.waiting = append(l.waiting, v)
	l.perHost[v.host]++
	if len(l.waiting) <= l.capacity {
		return nil
	}
	chosen := 0
	for i, other := range l.waiting {
		if l.perHost[other.host] > l.perHost[l.waiting[chosen].host] {
			chosen = i
		}
	}
	victim = l.waiting[chosen].conn
	l.removeLocked(chosen)
	return victim
}

// Leave removes a connection that has authenticated or closed. It ignores a connection that is not in
// the lobby.
func (l *Lobby) Leave(conn net.Conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if i := slices.IndexFunc(l.waiting, func(v visitor) bool { return v.conn == conn }); i >= 0 {
		l.removeLocked(i)
	}
}

func (l *Lobby) removeLocked(i int) {
	host := l.waiting[i].host
	l.perHost[host]--
	if l.perHost[host] == 0 {
		delete(l.perHost, host)
	}
	l.waiting = slices.Delete(l.waiting, i, i+1)
}
