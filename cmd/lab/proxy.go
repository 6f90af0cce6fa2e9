package lab

import (
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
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

// link is the set of proxies through which one node dials another.
type link struct{ from, to int }

// network holds the proxies between all nodes.
type network struct {
	nodes []*Node
	links map[link][]*proxy // to the broker and to the backend; constant once the nodes run
	hubs  []*hub
}

// connect puts proxies between each pair of nodes, for their brokers and for their backends.
func (w *network) connect(nodes []*Node) error {
	w.nodes, w.links = nodes, map[link][]*proxy{}
	for _, from := range nodes {
		for _, to := range from.Others() {
			for _, target := range []string{to.Broker, to.Raft} {
				p, err := newProxy(target)
				if err != nil {
					return err
				}
				w.links[link{from.ID, to.ID}] = append(w.links[link{from.ID, to.ID}], p)
			}
		}
	}
	return nil
}

func (w *network) close() error {
	var errs []error
	for _, h := range w.hubs { // they hand connections to the proxies, so they stop first
		errs = append(errs, h.close())
	}
	for _, proxies := range w.links {
		for _, p := range proxies {
			errs = append(errs, p.close())
		}
	}
	w.hubs = nil
	return errors.Join(errs...)
}

// peers returns the addresses of every node as seen from one of them.
func (c *Cluster) peers(of int) (brokers, rafts map[int]string) {
	brokers, rafts = map[int]string{}, map[int]string{}
	for id, peer := range c.nodes {
		brokers[id], rafts[id] = peer.Broker, peer.Raft
		if p := c.network.links[link{of, id}]; p != nil {
			brokers[id], rafts[id] = p[0].address, p[1].address
		}
	}
	return brokers, rafts
}

// Cut blocks traffic from one node to another, but not in the reverse direction. Frozen holds back
// its bytes, whichever side dialled; Refused affects the connections that from dials. The cluster
// must have been made with Options.Proxies.
func (c *Cluster) Cut(from, to int, how Traffic) error {
	var errs []error
	for _, p := range c.network.links[link{from, to}] {
		errs = append(errs, p.set(requests, how))
	}
	if how == Refused {
		return errors.Join(errs...)
	}
	for _, p := range c.network.links[link{to, from}] {
		errs = append(errs, p.set(answers, how))
	}
	return errors.Join(errs...)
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
	for _, p := range c.network.links[link{from, to}] {
		p.hangUp()
	}
}

// Heal restores every link.
func (c *Cluster) Heal() error {
	var errs []error
	for _, proxies := range c.network.links {
		for _, p := range proxies {
			errs = append(errs, p.set(requests, Flowing), p.set(answers, Flowing))
		}
	}
	return errors.Join(errs...)
}

// direction is one of the two ways through a connection.
type direction int

const (
	requests direction = iota // from the dialling side
	answers
)

// proxy forwards connections from address to target.
type proxy struct {
	address, target string

	mu       sync.Mutex // guards the fields below
	listener net.Listener
	open     map[net.Conn]struct{}      // both ends of each forwarded connection
	gates    [answers + 1]chan struct{} // closed while bytes flow
	workers  sync.WaitGroup
}

func newProxy(target string) (*proxy, error) {
	flowing := make(chan struct{})
	close(flowing)
	p := &proxy{address: "127.0.0.1:0", target: target, open: map[net.Conn]struct{}{}}
	p.gates = [...]chan struct{}{flowing, flowing}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p, p.listen()
}

// listen accepts connections, at the same address each time. The caller holds mu.
func (p *proxy) listen() error {
	l, err := net.Listen("tcp", p.address)
	if err != nil {
		return fmt.Errorf("proxy of %s: %w", p.target, err)
	}
	p.listener, p.address = l, l.Addr().String()
	p.workers.Go(func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return // closed
			}
			p.workers.Go(func() { p.forward(conn, p.target) })
		}
	})
	return nil
}

// set decides what happens to the bytes in one direction from now on.
func (p *proxy) set(d direction, how Traffic) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if how == Refused {
		if p.listener == nil {
			return nil
		}
		err := p.listener.Close()
		p.listener = nil
		p.reset()
		return err
	}
	flowing := true
	select {
	case <-p.gates[d]:
	default:
		flowing = false
	}
	switch {
	case how == Frozen && flowing:
		p.gates[d] = make(chan struct{})
	case how == Flowing && !flowing:
		close(p.gates[d])
	}
	if how == Flowing && p.listener == nil {
		return p.listen()
	}
	return nil
}

func (p *proxy) hangUp() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.reset()
}

// reset aborts every connection with a TCP reset. The caller holds mu.
func (p *proxy) reset() {
	for conn := range p.open {
		if tcp, ok := conn.(*net.TCPConn); ok {
			_ = tcp.SetLinger(0) // it may be closed already
		}
		_ = conn.Close()
	}
	clear(p.open)
}

// close stops the proxy and waits for its goroutines.
func (p *proxy) close() error {
	err := errors.Join(p.set(requests, Refused), p.set(requests, Frozen), p.set(answers, Frozen))
	p.mu.Lock()
	for _, gate := range p.gates {
		close(gate) // no more bytes can flow: every connection is closed
	}
	p.mu.Unlock()
	p.workers.Wait()
	return err
}

// forward proxies one connection until it closes. It dials the target only while requests can flow, since a frozen link
// would block the handshake too.
func (p *proxy) forward(dialled net.Conn, address string) {
	if !p.admit(dialled) {
		return
	}
	defer p.forget(dialled)
	<-p.gate(requests)
	target, err := net.Dial("tcp", address)
	if err != nil {
		return // nothing listens there
	}
	if !p.admit(target) {
		return
	}
	defer p.forget(target)
	var both sync.WaitGroup
	both.Go(func() { p.pump(target, dialled, requests) })
	both.Go(func() { p.pump(dialled, target, answers) })
	both.Wait()
}

// admit registers an open connection, unless all are refused.
func (p *proxy) admit(conn net.Conn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.listener == nil {
		_ = conn.Close()
		return false
	}
	p.open[conn] = struct{}{}
	return true
}

func (p *proxy) forget(conn net.Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if _, ok := p.open[conn]; ok {
		delete(p.open, conn)
		_ = conn.Close()
	}
}

func (p *proxy) gate(d direction) <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.gates[d]
}

// pump forwards one direction, including the end of the stream. Bytes read while the link is frozen
// are held; an abnormal close ends both directions.
func (p *proxy) pump(to, from net.Conn, d direction) {
	buf := make([]byte, 32<<10)
	for {
		n, err := from.Read(buf)
		<-p.gate(d)
		if n > 0 {
			if _, err := to.Write(buf[:n]); err != nil {
				_ = from.Close()
				return
			}
		}
		if err == nil {
			continue
		}
		if tcp, ok := to.(*net.TCPConn); ok && errors.Is(err, io.EOF) {
			_ = tcp.CloseWrite() // the other direction notices a failure
		} else {
			_ = to.Close()
		}
		return
	}
}
