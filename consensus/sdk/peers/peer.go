package peers

import (
	"context"
	"net"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/peers/endpoint"
)

const dialTimeout = 2 * time.Second // connection, TLS and hello

// peer is another replica: its addresses, its queue and its counters. It is safe for concurrent use.
type peer struct {
	id        uint64
	queue     *outbox
	called    chan struct{}            // capacity 1: the replica has connected to this one, so it is up
	retired   chan struct{}            // closed when the replica leaves the address book
	addresses atomic.Pointer[[]string] // at least one
	attempt   atomic.Uint32            // selects the next address to dial

	dropped  atomic.Uint64
	lastSeen atomic.Int64 // Unix nanoseconds of its last message, 0 = never
}

func newPeer(id uint64, addresses []string, queueLength int) *peer {
	p := &peer{id: id, queue: newOutbox(queueLength), called: make(chan struct{}, 1), retired: make(chan struct{})}
	p.addresses.Store(&addresses)
	return p
}

// nextAddress returns the address to dial. It stays the same until it fails.
func (p *peer) nextAddress() string {
	addresses := *p.addresses.Load()
	return addresses[p.attempt.Load()%uint32(len(addresses))]
}

func (p *peer) status() consensus.PeerStatus {
	s := consensus.PeerStatus{ReplicaID: p.id, QueueLength: uint64(p.queue.length()), Dropped: p.dropped.Load(), LastContact: -1}
	if at := p.lastSeen.Load(); at != 0 {
		s.LastContact = max(time.Since(time.Unix(0, at)), 0)
	}
	return s
}

// dial connects to p and exchanges the hello.
func (t *Transport) dial(ctx context.Context, p *peer, kind connKind) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	address := p.nextAddress()
	conn, err := t.endpoint.Dial(ctx, address, p.id, func(conn *endpoint.Conn) error {
		h := hello{kind: kind, from: t.self, to: p.id, cluster: t.cluster, address: t.endpoint.Advertised()}
		if err := t.protocol.writeHello(conn, h); err != nil {
			return err
		}
		return t.protocol.readAnswer(conn, p.id)
	})
	if err != nil {
		if address == p.nextAddress() {
			p.attempt.Add(1)
		}
		return nil, err
	}
	return conn, nil
}
