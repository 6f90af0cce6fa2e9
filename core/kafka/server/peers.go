package server

import (
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/consensus/sdk/lobby"
)

// connectionsPerBroker is more than twice what a broker opens, which leaves room for the dead
// connections of one that has restarted.
const connectionsPerBroker = 24

// peers limits the connections of the cluster listener, whose descriptors come out of the node's
// reserve. A connection is a stranger until it completes the TLS handshake or, without TLS, sends
// a request. It is safe for concurrent use.
type peers struct {
	strangers *lobby.Lobby
	least     int          // accepted connections that are allowed in a cluster of any size
	brokers   atomic.Int64 // in the cluster

	mu       sync.Mutex
	accepted map[*peer]struct{}
}

func newPeers(connections int) *peers {
	strangers := max(connections/3, 1)
	return &peers{strangers: lobby.New(strangers), least: max(connections-strangers, 1), accepted: map[*peer]struct{}{}}
}

// add returns the connection that p displaces, or nil. That is the least recently used one, so
// heartbeats and replication are the last to be affected.
func (ps *peers) add(p *peer) (victim *peer) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if len(ps.accepted) >= max(ps.least, connectionsPerBroker*int(ps.brokers.Load())) {
		for other := range ps.accepted {
			if victim == nil || other.lastUsed().Before(victim.lastUsed()) {
				victim = other
			}
		}
		delete(ps.accepted, victim)
	}
	ps.accepted[p] = struct{}{}
	return victim
}

func (ps *peers) remove(p *peer) {
	ps.strangers.Leave(p.socket)
	ps.mu.Lock()
	defer ps.mu.Unlock()
	delete(ps.accepted, p)
}

// peer is a connection's place among the peers. Only the connection's reader calls accept and leave,
// which do nothing on a nil peer.
type peer struct {
	conn     *conn
	socket   net.Conn    // below TLS, whose Close can block
	deadline *time.Timer // closes a stranger; nil with TLS, where the handshake has a deadline
	since    time.Time   // when it was accepted; zero for a stranger
}

// enter counts a new connection as a stranger.
func (c *conn) enter() *peer {
	p := &peer{conn: c, socket: c.socket}
	if limit := c.server.cfg.HandshakeTimeout; c.listener.cfg.TLS == nil {
		p.deadline = time.AfterFunc(limit, func() {
			c.complain(nil, fmt.Errorf("no broker's request within %v; Kafka clients must use a client listener", limit))
			closeSocket(p.socket)
		})
	}
	if c.server.peers.strangers.Enter(p.socket) {
		c.listener.exceeded(limitReached, "unfinished_handshakes", c.remote)
	}
	return p
}

const limitReached = "connection limit reached"

// accept counts the connection as a broker's.
func (p *peer) accept() {
	if p == nil || !p.since.IsZero() {
		return
	}
	p.leave()
	p.since = time.Now()
	if victim := p.conn.server.peers.add(p); victim != nil {
		p.conn.listener.exceeded(limitReached, "idle_connections", p.conn.remote)
		closeSocket(victim.socket)
	}
}

func (p *peer) leave() {
	if p == nil {
		return
	}
	if p.deadline != nil {
		p.deadline.Stop()
	}
	p.conn.server.peers.remove(p)
}

func (p *peer) lastUsed() time.Time {
	if done := p.conn.lastDone.Load(); done.After(p.since) {
		return done
	}
	return p.since
}
