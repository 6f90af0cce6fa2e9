package stalediskguard

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/protocol"
)

const (
	greetCall = "identity.greet"
	greetLane = "identity"

	// callTimeout bounds a call. It allows for the peer to sync its file.
	callTimeout = 5 * time.Second
	// The time between greetings grows from eagerInterval to retryInterval while a node waits to start. Afterwards it is
	// retryInterval for a peer that is not current, and idleInterval for the others.
	eagerInterval = 25 * time.Millisecond
	retryInterval = time.Second
	idleInterval  = 5 * time.Second
)

// reply is the outcome of the latest greeting of a peer.
type reply struct {
	node  int32
	state peerState
	sent  hello
	hello hello
	err   error
}

// contact is a peer that is being greeted.
type contact struct {
	stop  context.CancelFunc
	due   chan struct{} // asks for a greeting now; capacity 1
	reply reply         // guarded by greeter.mu
}

func (c *contact) poke() {
	select {
	case c.due <- struct{}{}:
	default:
	}
}

// greeter keeps greeting a set of peers. Each has a goroutine, so that a silent one does not delay the others.
type greeter struct {
	handler *helloHandler
	pool    *interbroker.Pool
	stored  map[int32]string // Local.Addresses
	begun   time.Time
	wg      sync.WaitGroup

	mu       sync.Mutex
	contacts map[int32]*contact
}

func newGreeter(h *helloHandler, stored map[int32]string) *greeter {
	g := &greeter{handler: h, stored: stored, begun: time.Now(), contacts: map[int32]*contact{}}
	cfg := h.addresses.restrict(h.cfg.Interbroker)
	cfg.BackoffMin, cfg.BackoffMax = time.Nanosecond, time.Nanosecond // always dial: a cached refusal does not prove that the peer is down
	book := interbroker.AddressBook{interbroker.AddressesIn(h.cfg.Peers), g.hintedAddress, g.memberAddress}
	g.pool = interbroker.New(cfg, book.Resolve, slog.New(slog.DiscardHandler))
	return g
}

// hintedAddress returns the address that peers have last named for a node.
func (g *greeter) hintedAddress(node int32) string {
	return cmp.Or(g.handler.addresses.hint(node), g.stored[node])
}

// memberAddress returns a node's address in the identity file.
func (g *greeter) memberAddress(node int32) string {
	return g.handler.file.get().Members.addresses()[node]
}

// known returns the addresses of the members and of the peers that have greeted this node.
func (g *greeter) known() map[int32]string {
	all := g.handler.file.get().Members.addresses()
	maps.Copy(all, g.stored)
	maps.Copy(all, g.handler.addresses.allHints())
	return all
}

// setPeers sets the peers to greet. Their goroutines outlive ctx; close stops them.
func (g *greeter) setPeers(ctx context.Context, nodes []int32) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, node := range slices.Sorted(maps.Keys(g.contacts)) {
		if !slices.Contains(nodes, node) {
			g.contacts[node].stop()
			delete(g.contacts, node)
		}
	}
	for _, node := range nodes {
		if g.contacts[node] == nil && node != g.handler.cfg.BrokerID && len(g.contacts) < maxPeers {
			ctx, stop := context.WithCancel(context.WithoutCancel(ctx))
			c := &contact{stop: stop, due: make(chan struct{}, 1), reply: reply{node: node}}
			g.contacts[node] = c
			g.wg.Go(func() { g.keepGreeting(ctx, node, c) })
		}
	}
}

func (g *greeter) keepGreeting(ctx context.Context, node int32, c *contact) {
	for ctx.Err() == nil {
		r := g.greet(ctx, node)
		g.mu.Lock()
		c.reply = r
		g.mu.Unlock()
		g.handler.changed.Wake()
		sleep.OrSignal(ctx, g.interval(r), c.due)
	}
}

func (g *greeter) interval(last reply) time.Duration {
	switch {
	case !last.sent.Running:
		return min(max(time.Since(g.begun)/20, eagerInterval), retryInterval)
	case last.state != current || last.sent.Position.after(last.hello.Position):
		return retryInterval
	}
	return idleInterval
}

func (g *greeter) greet(ctx context.Context, node int32) reply {
	r := reply{node: node, state: silent, sent: g.handler.helloFor(node)}
	r.err = g.call(ctx, node, greetCall, r.sent, &r.hello)
	if r.err == nil && r.hello.Node != node {
		g.pool.Misdirected(node, greetLane)
	}
	_, unknown := errors.AsType[*protocol.Error](r.err)
	switch {
	case r.err == nil && r.hello.Node != node && r.hello.Replica == 0:
		r.err = fmt.Errorf("node %d answers at its address", r.hello.Node)
	case r.err == nil:
		g.handler.learn(r.hello)
		r.state = g.handler.handleAnswer(r.sent, r.hello)
	case unknown && r.sent.Replica != 0 && r.sent.founded():
		r.state = foreign
	case unknown:
		r.state = tooOld
	case errors.Is(r.err, syscall.ECONNREFUSED) && g.pool.Probe(ctx, node) == interbroker.Refused: // at every address
		r.state = down
	}
	return r
}

func (g *greeter) call(ctx context.Context, node int32, name string, args, result any) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	_, err := g.pool.Call(ctx, node, greetLane, name, args, result)
	return err
}

// handleGreeting answers a greeting. If the sender was down, or has started or stopped its backends, this node greets it back
// immediately, because a start may be waiting for that change.
func (g *greeter) handleGreeting(ctx context.Context, peer hello) (hello, error) {
	g.handler.learn(peer)
	answer := g.handler.handleGreeting(ctx, peer)
	g.mu.Lock()
	defer g.mu.Unlock()
	if c := g.contacts[peer.Node]; c != nil && (c.reply.state == down || c.reply.err == nil && c.reply.hello.Node == peer.Node && c.reply.hello.Running != peer.Running) {
		c.poke()
	}
	return answer, nil
}

// replies returns the latest reply of each peer, sorted by node id. A peer counts as unasked if it was last greeted before
// this node got its current replica.
func (g *greeter) replies() (all []reply) {
	replica := g.handler.file.get().Replica
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, node := range slices.Sorted(maps.Keys(g.contacts)) {
		r := g.contacts[node].reply
		if r.sent.Replica != replica {
			r = reply{node: node}
		}
		all = append(all, r)
	}
	return all
}

// greetAll triggers an immediate greeting of every peer.
func (g *greeter) greetAll() {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, node := range slices.Sorted(maps.Keys(g.contacts)) {
		g.contacts[node].poke()
	}
}

// announce sends this node's history to the peers. It waits until every responsive peer has it, or until limit has passed.
func (g *greeter) announce(ctx context.Context, limit time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	count := g.handler.file.saved.Load().History.Count
	for g.greetAll(); ctx.Err() == nil; {
		_, changed := g.handler.changed.Get()
		if !slices.ContainsFunc(g.replies(), func(r reply) bool { return r.state.answered() && r.sent.History.Count < count }) {
			return
		}
		sleep.OrSignal(ctx, limit, changed)
	}
}

func (g *greeter) close(ctx context.Context) {
	g.setPeers(ctx, nil)
	g.wg.Wait()
	g.pool.Close()
}
