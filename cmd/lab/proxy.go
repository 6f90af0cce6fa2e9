package lab

import (
	"errors"
	"maps"
	"sync"

	"github.com/quorate/quorate/consensus/consensustest/links"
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

// network holds the proxies between all nodes.
type network struct {
	proxies *links.Network
	routes  map[link]route // constant once the nodes run

	mu   sync.Mutex
	pids map[uint64]int // of the running nodes
}

func newNetwork() *network {
	w := &network{routes: map[link]route{}, pids: map[uint64]int{}}
	w.proxies = links.New(func() map[uint64]int {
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
			for address, target := range map[string]string{r.broker: to.Broker, r.raft: to.Raft} {
				if err := c.network.proxies.Listen(uint64(from.ID), uint64(to.ID), address, target); err != nil {
					return err
				}
			}
		}
	}
	return nil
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
	switch how {
	case Refused:
		proxies.Refuse(a, b)
	case Frozen:
		proxies.Set(a, b, links.Traffic{Frozen: true})
	case Flowing:
		proxies.Set(a, b, links.Traffic{})
		return proxies.Accept(a, b)
	}
	return nil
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
func (c *Cluster) HangUp(from, to int) { c.network.proxies.HangUpFrom(uint64(from), uint64(to)) }

// Heal restores every link.
func (c *Cluster) Heal() error {
	var errs []error
	for l := range c.network.routes {
		errs = append(errs, c.Cut(l.from, l.to, Flowing))
	}
	return errors.Join(errs...)
}
