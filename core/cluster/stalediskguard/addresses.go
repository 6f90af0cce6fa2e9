package stalediskguard

import (
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"syscall"

	"github.com/quorate/quorate/consensus/sdk/tcpwatch"
	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// addresses holds what a node has learned about its peers' cluster listeners. The zero value is ready to use. It is safe for
// concurrent use.
type addresses struct {
	mu    sync.Mutex
	hints map[int32]string
	heard map[int32]peerInfo // peers that have a replica and have sent a hello
	// abandoned lists the addresses from before this node moved. If its directory is a copy, the originals still run there.
	// The node therefore neither dials these addresses nor passes them on, until a peer names them.
	abandoned []string
	image     *metadata.Image // nil until the broker has one
}

// peerInfo holds the parts of a peer's latest hello that are needed later.
type peerInfo struct {
	member, led      bool
	replicaAddresses map[uint64]string
	leftBehind       map[int32]int64
}

// learn records the addresses in a hello. The address that a node gives for itself overrides what others have said.
func (a *addresses) learn(peer hello) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.hints)+len(peer.Members) >= maxPeers {
		return
	}
	if a.hints == nil {
		a.hints, a.heard = map[int32]string{}, map[int32]peerInfo{}
	}
	for _, m := range peer.Members {
		if m.Address != "" && (a.hints[m.Node] == "" || peer.Led) {
			a.hints[m.Node] = m.Address
		}
		if !peer.Observer { // an observer whose file lacks its address may not notice that it has moved
			a.reuseLocked(m.Address)
		}
	}
	a.hints[peer.Node] = peer.Address
	a.reuseLocked(peer.Address)
	if peer.Replica != 0 {
		if !peer.Led || peer.Replaying { // it may be restarting
			peer.LeftBehind = a.heard[peer.Node].leftBehind
		}
		a.heard[peer.Node] = peerInfo{member: !peer.Observer, led: peer.Led, replicaAddresses: peer.ReplicaAddresses, leftBehind: peer.LeftBehind}
	}
}

func (a *addresses) hint(node int32) string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.hints[node]
}

func (a *addresses) allHints() map[int32]string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return maps.Clone(a.hints)
}

func (a *addresses) allHeard() map[int32]peerInfo {
	a.mu.Lock()
	defer a.mu.Unlock()
	return maps.Clone(a.heard)
}

// abandon replaces the abandoned addresses. Those that the configuration names stay in use.
func (a *addresses) abandon(former []string, cfg Config) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.abandoned = slices.Compact(slices.Sorted(slices.Values(former)))
	a.reuseLocked("") // the address of an unregistered node
	a.reuseLocked(cfg.Advertise)
	for _, address := range cfg.Peers {
		a.reuseLocked(address)
	}
}

// abandonUnknown abandons one more address, unless the configuration or a peer has named it.
func (a *addresses) abandonUnknown(address string, cfg Config) {
	a.mu.Lock()
	defer a.mu.Unlock()
	known := slices.Concat(a.abandoned, slices.Collect(maps.Values(a.hints)), slices.Collect(maps.Values(cfg.Peers)))
	if address != "" && address != cfg.Advertise && !slices.Contains(known, address) {
		a.abandoned = append(a.abandoned, address)
	}
}

func (a *addresses) reuse(address string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.reuseLocked(address)
}

func (a *addresses) reuseLocked(address string) {
	a.abandoned = slices.DeleteFunc(a.abandoned, func(former string) bool { return former == address })
}

func (a *addresses) isAbandoned(address string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Contains(a.abandoned, address)
}

func (a *addresses) allAbandoned() []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clone(a.abandoned)
}

// withoutAbandoned returns a copy of the members with the abandoned addresses cleared, so that hellos do not spread them.
func (a *addresses) withoutAbandoned(all members) members {
	all = slices.Clone(all)
	for i, m := range all {
		if a.avoids(m.Address) {
			all[i].Address = ""
		}
	}
	return all
}

// restrict returns cfg with a dialer that avoids the abandoned addresses. Dialing one fails with ECONNREFUSED, so the peer
// counts as down. That is safe, because a peer that starts there greets this node first.
func (a *addresses) restrict(cfg interbroker.Config) interbroker.Config {
	dial := cfg.Dial
	if dial == nil {
		dial = tcpwatch.Dial
	}
	cfg.Dial = func(ctx context.Context, address string) (net.Conn, error) {
		if a.avoids(address) {
			return nil, fmt.Errorf("%s dates from before this node moved, and is not in cluster/peers: %w", address, syscall.ECONNREFUSED)
		}
		return dial(ctx, address)
	}
	return cfg
}
