package lab

import (
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/quorate/quorate/cmd/lab/netdelay"
	"github.com/quorate/quorate/consensus/consensustest/faultproxy"
)

// Traffic is what happens to the bytes on a link.
type Traffic int

// The states of a link.
const (
	Flowing Traffic = iota
	// Frozen holds all bytes and keeps connections open, including new ones, like a network that drops packets. The
	// bytes arrive late once the link is restored.
	Frozen
	// Refused resets existing connections and refuses new ones, like a rejecting firewall.
	Refused
)

// String returns the name used in fault schedules.
func (t Traffic) String() string {
	return [...]string{"flowing", "frozen", "refused"}[t]
}

// link names the node that dials and the node that it reaches.
type link struct{ from, to int }

// route holds the addresses of a link's proxies.
type route struct{ broker, raft string }

// clusterPort returns the id by which the proxies know a node's cluster/bind. It differs from the node's own, so that
// the port can fail alone.
func clusterPort(node int) uint64 { return 1<<32 | uint64(node) }

// network holds the proxies between all nodes.
type network struct {
	proxies *faultproxy.Network
	routes  map[link]route // constant once the nodes run
	line    *netdelay.Line // nil without Options.Distance

	mu   sync.Mutex
	pids map[uint64]int // of the running nodes
}

func newNetwork() *network {
	w := &network{routes: map[link]route{}, pids: map[uint64]int{}}
	w.proxies = faultproxy.New(func() map[uint64]int {
		w.mu.Lock()
		defer w.mu.Unlock()
		return maps.Clone(w.pids)
	})
	return w
}

// attach attributes the connections of a process and its descendants to a node, until detach is called.
func (w *network) attach(node, pid int) (detach func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.pids[uint64(node)] = pid
	return func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		delete(w.pids, uint64(node))
	}
}

// connect puts proxies between each pair of nodes, for their brokers and for their backends.
func (c *Cluster) connect() error {
	for _, from := range c.Nodes() {
		for _, to := range from.Others() {
			numbers, err := c.reserve(2)
			if err != nil {
				return err
			}
			r := route{loopback(numbers[0]), loopback(numbers[1])}
			c.network.routes[link{from.ID, to.ID}] = r
			err = errors.Join(
				c.network.proxies.Listen(uint64(from.ID), clusterPort(to.ID), r.broker, to.Broker),
				c.network.proxies.Listen(uint64(from.ID), uint64(to.ID), r.raft, to.Raft))
			if err != nil {
				return err
			}
		}
	}
	return c.delay()
}

// delay applies Options.Distance to the brokers' and the backends' links.
func (c *Cluster) delay() (err error) {
	var all []netdelay.Link
	for l := range c.network.routes {
		from, rtt := uint64(l.from), c.Distance.Between(l.from, l.to)
		all = append(all, netdelay.Link{A: from, B: uint64(l.to), RTT: rtt}, netdelay.Link{A: from, B: clusterPort(l.to), RTT: rtt})
	}
	c.network.line, err = netdelay.Start(c.network.proxies, all...)
	return err
}

// peers returns the addresses of every node as seen from one of them.
func (c *Cluster) peers(of int) (brokers, rafts map[int]string) {
	brokers, rafts = map[int]string{}, map[int]string{}
	for id, peer := range c.nodes {
		brokers[id], rafts[id] = peer.Broker, peer.Raft
		if r, ok := c.network.routes[link{of, id}]; ok {
			brokers[id], rafts[id] = r.broker, r.raft
		}
	}
	return brokers, rafts
}

// Cut blocks traffic from one node to another, but not in the reverse direction. Frozen holds back
// its bytes, whichever side dialled; Refused affects the connections that from dials. The cluster
// must have been made with Options.Proxies.
func (c *Cluster) Cut(from, to int, how Traffic) error {
	proxies, a, b := c.network.proxies, uint64(from), uint64(to)
	if how == Refused {
		proxies.Refuse(a, b)
		proxies.Refuse(a, clusterPort(to))
		return nil
	}
	traffic := c.network.line.Traffic(a, b, how == Frozen)
	proxies.Set(a, b, traffic)
	proxies.Set(a, clusterPort(to), traffic)   // requests
	proxies.Set(clusterPort(from), b, traffic) // responses
	if how == Frozen {
		return nil
	}
	return errors.Join(proxies.Accept(a, b), proxies.Accept(a, clusterPort(to)))
}

// BlockPort freezes the connections to a node's cluster/bind until Heal, like a firewall that drops their packets. The
// node still reaches the others, and its backends are not affected.
func (c *Cluster) BlockPort(id int) {
	for _, other := range c.Node(id).Others() {
		c.network.freeze(uint64(other.ID), clusterPort(id))
	}
}

// BlockBackends freezes the traffic between a node's backends and those of the others until Heal. The brokers are not
// affected.
func (c *Cluster) BlockBackends(id int) {
	for _, other := range c.Node(id).Others() {
		c.network.freeze(uint64(other.ID), uint64(id))
	}
}

func (w *network) freeze(a, b uint64) {
	w.proxies.Set(a, b, faultproxy.Traffic{Frozen: true})
	w.proxies.Set(b, a, faultproxy.Traffic{Frozen: true})
}

// Isolate cuts a node off from all others, in both directions.
func (c *Cluster) Isolate(id int, how Traffic) error {
	var errs []error
	for other := range c.nodes {
		if other != id {
			errs = append(errs, c.Cut(id, other, how), c.Cut(other, id, how))
		}
	}
	return errors.Join(errs...)
}

// HangUp resets the connections that from has dialled to another node.
func (c *Cluster) HangUp(from, to int) {
	c.network.proxies.HangUpFrom(uint64(from), uint64(to))
	c.network.proxies.HangUpFrom(uint64(from), clusterPort(to))
}

// Heal restores every link.
func (c *Cluster) Heal() error {
	var errs []error
	for l := range c.network.routes {
		errs = append(errs, c.Cut(l.from, l.to, Flowing))
	}
	return errors.Join(errs...)
}

// SlowLinks delays what a node's broker sends to the other brokers by d for every 32 KiB, until Heal.
func (c *Cluster) SlowLinks(id int, d time.Duration) {
	for _, other := range c.Node(id).Others() {
		c.network.proxies.Set(uint64(id), clusterPort(other.ID), faultproxy.Traffic{Delay: d})
		c.network.proxies.Set(clusterPort(id), uint64(other.ID), faultproxy.Traffic{Delay: d})
	}
}
