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

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/inprocesshooks"
	"github.com/quorate/quorate/consensus/sdk/peers/endpoint"
)

const (
	maxPeerConns  = 256 // accepted connections, in addition to connsPerGroup for each open group
	connsPerGroup = (maxMembers - 1) * (maxPool + 1)
)

// streams carries the library's messages between peers, over TLS if configured. Each
// connection belongs to one group, which its preamble names, so a busy group's messages
// never queue ahead of another group's.
//
// After its preamble, a connection goes to its group's layer, or is closed if the group is not open.
type streams struct {
	endpoint *endpoint.Endpoint
	self     uint64
	digest   [16]byte      // of the cluster id
	stall    time.Duration // how long a peer may be silent within a request

	ctx    context.Context // cancelled by Close
	cancel context.CancelFunc

	mu      sync.Mutex
	layers  map[consensus.GroupID]*layer
	traffic map[uint64]*traffic // by replica; NoLeader for unknown ones
}

// addr is an address whose host may be a name.
type addr string

func (addr) Network() string  { return "tcp" }
func (a addr) String() string { return string(a) }

func listen(cfg consensus.StartConfig, env inprocesshooks.Environment) (*streams, error) {
	s := &streams{
		self: cfg.ReplicaID, digest: clusterDigest(cfg.ClusterID), stall: rpcTimeout(cfg.Timing),
		layers: map[consensus.GroupID]*layer{}, traffic: map[uint64]*traffic{},
	}
	var err error
	s.endpoint, err = endpoint.Listen(endpoint.Config{
		Start: cfg, MaxConns: s.maxConns, IgnoreForeignNames: true, Log: env.Log, Dial: env.Dial, Peers: s.peerAddresses,
	})
	if err != nil {
		return nil, err
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.endpoint.Serve(s.greet)
	return s, nil
}

// Addr returns the address that peers dial.
func (s *streams) Addr() net.Addr { return addr(s.endpoint.Advertised()) }

// peerAddresses returns the addresses of the other members of all open groups.
func (s *streams) peerAddresses() (addresses []string) {
	s.mu.Lock()
	layers := slices.Collect(maps.Values(s.layers))
	s.mu.Unlock()
	for _, l := range layers {
		if book := l.book.Load(); book != nil {
			addresses = append(addresses, book.others()...)
		}
	}
	return addresses
}

// maxConns returns the limit on accepted connections.
func (s *streams) maxConns() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maxPeerConns + connsPerGroup*len(s.layers)
}

// greet reads and checks a dialer's preamble. It is the endpoint.Greeter.
func (s *streams) greet(conn *endpoint.Conn) (serve func(), err error) {
	p, err := readPreamble(conn, s.digest)
	if err != nil {
		return nil, err
	}
	if p.to != consensus.NoLeader && p.to != s.self {
		return nil, fmt.Errorf("replica %d expects replica %d, but this is replica %d", p.from, p.to, s.self)
	}
	if err := conn.CheckReplica(p.from); err != nil {
		return nil, err
	}
	return func() {
		s.handOver(&tracked{Conn: s.trafficWith(p.from).count(conn), replica: p.from, stall: s.stall, forget: func() {}}, p)
	}, nil
}

// handOver passes an accepted connection to its group.
func (s *streams) handOver(conn *tracked, p preamble) {
	s.mu.Lock()
	l := s.layers[p.group]
	s.mu.Unlock()
	if p.reply(conn, l != nil) != nil || l == nil || !l.take(conn) {
		_ = conn.Close() // the dialer has left, or the group is not open; neither is a fault
	}
}

// tracked is an accepted connection.
//
// The library reads snapshots in its main loop without a timeout, so a frozen leader would
// freeze this replica too. A peer that is silent for stall in the middle of a request is
// therefore disconnected. Idle connections have no deadline.
type tracked struct {
	net.Conn
	replica uint64 // the dialer
	once    sync.Once
	forget  func()
	stall   time.Duration
	asking  atomic.Bool // a request has started and is not answered yet
	limited atomic.Bool // a read deadline is set
}

func (t *tracked) Read(p []byte) (int, error) {
	if err := t.limit(); err != nil {
		return 0, err
	}
	n, err := t.Conn.Read(p)
	if n > 0 {
		t.asking.Store(true)
	}
	return n, err
}

func (t *tracked) limit() error {
	switch {
	case t.asking.Load():
		t.limited.Store(true)
		return t.SetReadDeadline(time.Now().Add(t.stall))
	case t.limited.Swap(false):
		return t.SetReadDeadline(time.Time{})
	}
	return nil
}

func (t *tracked) Write(p []byte) (int, error) {
	t.asking.Store(false)
	return t.Conn.Write(p)
}

func (t *tracked) Close() error {
	t.once.Do(t.forget)
	return t.Conn.Close()
}

// Close closes the listener and all accepted connections, and waits for its goroutines. It
// may be called more than once.
func (s *streams) Close() {
	s.endpoint.StopAccepting()
	s.cancel()
	s.mu.Lock()
	layers := slices.Collect(maps.Values(s.layers))
	s.mu.Unlock()
	for _, l := range layers {
		l.cut()
	}
	s.endpoint.Close()
}
