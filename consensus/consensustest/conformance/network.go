package conformance

import (
	"cmp"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/consensus/consensustest/faultproxy"
)

// traffic describes how one direction of a link treats its bytes; see faultproxy.Traffic.
type traffic struct {
	cut, frozen, held bool
	delay             time.Duration
}

func (t traffic) String() string {
	switch {
	case t.cut:
		return "is cut"
	case t.frozen || t.held:
		return "is held back"
	case t.delay > 0:
		return "is delayed by " + t.delay.String()
	default:
		return "passes"
	}
}

func (t traffic) link() faultproxy.Traffic {
	return faultproxy.Traffic{Cut: t.cut, Frozen: t.frozen, Held: t.held, Delay: t.delay}
}

// network is the set of proxies between a case's nodes, or between them and their store.
type network struct {
	proxies  *faultproxy.Network
	timeline *timeline
	impaired atomic.Bool // the case has changed a link between replicas
}

// newNetwork returns a network in which each member has a single address, if shared is set.
func newNetwork(shared bool, pids func() map[uint64]int, tl *timeline) *network {
	if !shared {
		pids = nil
	}
	return &network{proxies: faultproxy.New(pids), timeline: tl}
}

// connect creates any missing proxies for nodes.
func (w *network) connect(nodes []*node) error {
	listening := map[uint64]string{}
	for _, n := range nodes {
		listening[n.id] = n.listen
	}
	return w.proxies.Connect(listening)
}

// address returns the address at which one node dials another.
func (w *network) address(from, to *node) string {
	return cmp.Or(w.proxies.Address(from.id, to.id), to.listen)
}

// set changes how traffic from one node to another is treated.
func (w *network) set(from, to *node, t traffic) {
	w.timeline.note("traffic from replica %d to %d %s", from.id, to.id, t)
	w.apply(from, to, t)
}

func (w *network) apply(from, to *node, t traffic) {
	w.impaired.Store(true)
	w.proxies.Set(from.id, to.id, t.link())
}

// split sets both ways between two nodes.
func (w *network) split(a, b *node, t traffic) {
	w.timeline.note("traffic between %s %s", named(a, b), t)
	w.apply(a, b, t)
	w.apply(b, a, t)
}

// isolate sets both ways between n and all others, or its store.
func (w *network) isolate(n *node, t traffic) {
	if n.cluster.described.OnStore() {
		w.setStore(n, t, t)
		return
	}
	w.timeline.note("all traffic of replica %d %s", n.id, t)
	for _, other := range n.cluster.others(n) {
		w.apply(n, other, t)
		w.apply(other, n, t)
	}
}

// release lets held traffic pass; see faultproxy.Network.Release.
func (w *network) release(from, to *node, sentBefore time.Time, maxBytes int) {
	w.proxies.Release(from.id, to.id, sentBefore, maxBytes)
}

// discard resets the connections between n and its peers, and so loses what they hold.
func (w *network) discard(n *node, peers ...*node) {
	w.timeline.note("the connections between replica %d and %s are reset", n.id, named(peers...))
	for _, peer := range peers {
		w.proxies.HangUpFrom(n.id, peer.id)
		w.proxies.HangUpFrom(peer.id, n.id)
	}
}

func (w *network) forwarded(from, to *node) uint64 { return w.proxies.Forwarded(from.id, to.id) }

// requireUsedLinks takes the verdict from a case whose faults have hit no traffic.
func (cl *cluster) requireUsedLinks() {
	if cl.links == nil || !cl.links.impaired.Load() {
		return
	}
	for _, from := range cl.nodes {
		for _, to := range cl.nodes {
			if cl.links.forwarded(from, to) > 0 {
				return
			}
		}
	}
	cl.t.notRun("%s; it needs to reach its peers over TCP at their member addresses", bypassed)
}

func (w *network) heal() {
	w.timeline.note("all traffic passes")
	w.proxies.Heal()
}

func (w *network) hangUp() {
	w.timeline.note("all connections are reset")
	w.proxies.HangUp()
}

func (w *network) close() { w.proxies.Close() }
