package peers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strconv"
	"sync"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/metrics"
	"github.com/quorate/quorate/consensus/sdk/peers/endpoint"
)

const defaultQueueLength = 2048

// Config configures a Transport.
type Config struct {
	// Start supplies the cluster id, the replica id, the addresses and the certificates.
	Start consensus.StartConfig
	// Protocol names the backend's messages; the backend's name will do. A name of four bytes is sent as it is, and any
	// other as a digest of four bytes.
	Protocol string
	// Version is the version of those messages, the PeerProtocol of the backend's description. Replicas connect only if
	// both Protocol and Version are equal.
	Version uint16
	// QueueLength limits the messages that wait for one peer, in all groups together. Zero means 2048.
	QueueLength int
	// Log defaults to slog.Default.
	Log *slog.Logger
	// Dial opens the connections to peers. It defaults to tcpwatch.Dial.
	Dial func(ctx context.Context, address string) (net.Conn, error)
}

// Transport connects this replica to the others, for all groups of the process.
type Transport struct {
	self        uint64
	cluster     string
	protocol    protocol
	queueLength int
	log         *slog.Logger
	endpoint    *endpoint.Endpoint
	directory   *directory

	ctx     context.Context // cancelled by Close
	cancel  context.CancelFunc
	workers sync.WaitGroup // senders and their readers of notices

	mu    sync.RWMutex
	links map[consensus.GroupID]*Link
}

// Listen binds the peer address and starts accepting connections. An invalid Config yields
// consensus.ErrInvalidArgument.
func Listen(cfg Config) (*Transport, error) {
	if err := cfg.check(); err != nil {
		return nil, fmt.Errorf("%w: %w", consensus.ErrInvalidArgument, err)
	}
	t := &Transport{
		self: cfg.Start.ReplicaID, cluster: cfg.Start.ClusterID, protocol: newProtocol(cfg.Protocol, cfg.Version),
		queueLength: cmp.Or(cfg.QueueLength, defaultQueueLength), log: cmp.Or(cfg.Log, slog.Default()),
		links: make(map[consensus.GroupID]*Link),
	}
	var err error
	if t.endpoint, err = endpoint.Listen(endpoint.Config{Start: cfg.Start, Log: t.log, Dial: cfg.Dial, Peers: t.peerAddresses}); err != nil {
		return nil, err
	}
	t.ctx, t.cancel = context.WithCancel(context.Background())
	t.directory = newDirectory(t.self, t.startPeer)
	t.endpoint.Serve(t.greet)
	return t, nil
}

func (c Config) check() error {
	switch {
	case c.Protocol == "":
		return errors.New("the peer protocol has no name; set Config.Protocol")
	case c.Start.ReplicaID == consensus.NoLeader:
		return fmt.Errorf("replica id %d is reserved", c.Start.ReplicaID)
	case c.QueueLength < 0:
		return fmt.Errorf("the queue length %d is negative", c.QueueLength)
	case len(c.Start.ClusterID) > maxHelloText:
		return fmt.Errorf("cluster id is too long (%d bytes)", len(c.Start.ClusterID))
	case len(c.Start.Peer.Advertise) > maxHelloText:
		return fmt.Errorf("the advertised address is too long (%d bytes)", len(c.Start.Peer.Advertise))
	}
	return nil
}

// Address returns the address that the listener is bound to.
func (t *Transport) Address() string { return t.endpoint.Address() }

// ReloadPeerTLS sets the certificates for new connections, as consensus.TLSReloader requires.
func (t *Transport) ReloadPeerTLS(settings consensus.PeerTLS) error {
	return t.endpoint.ReloadPeerTLS(settings)
}

// Metrics returns peer_messages_dropped_total, peer_queue_length and peer_last_contact_seconds for each peer. It never
// waits for the network.
func (t *Transport) Metrics() []consensus.Metric {
	var m metrics.List
	for _, p := range t.directory.all() {
		id, s := strconv.FormatUint(p.id, 10), p.status()
		m.Counter("peer_messages_dropped_total", s.Dropped, "peer", id)
		m.Gauge("peer_queue_length", float64(s.QueueLength), "peer", id)
		if s.LastContact >= 0 {
			m.Gauge("peer_last_contact_seconds", s.LastContact.Seconds(), "peer", id)
		}
	}
	return m
}

// Close closes all connections, discards the queued messages, and waits for running handlers, whose contexts it
// cancels. Links may be closed before or after. It may be called more than once.
func (t *Transport) Close() {
	t.endpoint.StopAccepting()
	t.directory.freeze()
	t.cancel()
	t.endpoint.Close()
	t.workers.Wait()
}

func (t *Transport) peerAddresses() (addresses []string) {
	for _, p := range t.directory.all() {
		addresses = append(addresses, *p.addresses.Load()...)
	}
	return addresses
}

// link returns a group's link, or nil if the group is not open.
func (t *Transport) link(group consensus.GroupID) *Link {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.links[group]
}

// broadcast calls f with the handler of every open group.
func (t *Transport) broadcast(f func(Handler)) {
	t.mu.RLock()
	links := slices.Collect(maps.Values(t.links))
	t.mu.RUnlock()
	for _, k := range links {
		k.notify(f)
	}
}
