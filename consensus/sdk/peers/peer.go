package peers

import (
	"context"
	"net"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/dnsfallback"
	"github.com/quorate/quorate/consensus/sdk/monotonic"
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
	lastSeen monotonic.Instant // when its last message arrived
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
	if !p.lastSeen.Load().IsZero() {
		s.LastContact = p.lastSeen.Age()
	}
	return s
}

// dial connects to p and exchanges the hello.
func (t *Transport) dial(ctx context.Context, p *peer, kind connKind) (net.Conn, error) {
	address := p.nextAddress()
	greet := func(conn *endpoint.Conn) error {
		h := hello{kind: kind, from: t.self, to: p.id, cluster: t.cluster, address: t.endpoint.Advertised()}
		if err := t.protocol.writeHello(conn, h); err != nil {
			return err
		}
		return t.protocol.readAnswer(conn, p.id)
	}
	conn, err := dnsfallback.Within(ctx, dialTimeout, func(ctx context.Context) (net.Conn, error) {
		return t.endpoint.Dial(ctx, address, p.id, greet)
	})
	if err != nil {
		if address == p.nextAddress() {
			p.attempt.Add(1)
		}
		return nil, err
	}
	return conn, nil
}
