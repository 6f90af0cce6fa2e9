package kit

import (
	"errors"
	"io"
	"net"
	"sync"
	"time"
)

// way is one direction of traffic between two replicas, regardless of which one dialled.
type way struct{ from, to uint64 }

// traffic describes how a way treats its bytes. The zero value forwards them.
type traffic struct {
	cut    bool          // existing and new connections are reset
	frozen bool          // bytes are held and arrive late
	delay  time.Duration // per read of up to 32 KiB
}

// network is the set of proxies between replicas. Members know each other by their proxy addresses.
//
// When replicas are processes, each member has a single address, as the contract requires, and the proxy identifies the
// dialling process. That is impossible within one process, so there each replica gets its own proxies to the others.
type network struct {
	shared  bool
	pids    func() map[uint64]int
	mu      sync.Mutex
	ways    map[way]traffic
	changed chan struct{}
	proxies map[way]net.Listener // from 0: shared by all replicas
	open    map[net.Conn]way     // both ends of each forwarded connection, with its direction
	running sync.WaitGroup
}

func newNetwork(shared bool, pids func() map[uint64]int) *network {
	return &network{
		shared: shared, pids: pids, ways: map[way]traffic{}, changed: make(chan struct{}),
		proxies: map[way]net.Listener{}, open: map[net.Conn]way{},
	}
}

// connect creates any missing proxies for nodes.
func (w *network) connect(nodes []*node) error {
	for _, from := range nodes {
		for _, to := range nodes {
			key := w.key(from.id, to.id)
			if w.proxies[key] != nil || !w.shared && from == to {
				continue
			}
			lis, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				return err
			}
			w.proxies[key] = lis
			w.running.Go(func() { w.accept(lis, key, to.listen) })
		}
	}
	return nil
}

func (w *network) key(from, to uint64) way {
	if w.shared {
		return way{0, to}
	}
	return way{from, to}
}

// address returns the address at which one node dials another.
func (w *network) address(from, to *node) string {
	if p := w.proxies[w.key(from.id, to.id)]; p != nil {
		return p.Addr().String()
	}
	return to.listen
}

// set changes how traffic from one node to another is treated.
func (w *network) set(from, to *node, t traffic) {
	w.mu.Lock()
	defer w.mu.Unlock()
	key := way{from.id, to.id}
	w.ways[key] = t
	close(w.changed)
	w.changed = make(chan struct{})
	if !t.cut {
		return
	}
	for conn, between := range w.open {
		if between == key || between == (way{to.id, from.id}) {
			reset(conn)
		}
	}
}

// split sets both ways between two nodes.
func (w *network) split(a, b *node, t traffic) {
	w.set(a, b, t)
	w.set(b, a, t)
}

// isolate sets both ways between n and all others.
func (w *network) isolate(n *node, t traffic) {
	for _, other := range n.cluster.others(n) {
		w.split(n, other, t)
	}
}

// heal restores all links.
func (w *network) heal() {
	w.mu.Lock()
	defer w.mu.Unlock()
	clear(w.ways)
	close(w.changed)
	w.changed = make(chan struct{})
}

// hangUp resets every connection; new ones are let through.
func (w *network) hangUp() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for conn := range w.open {
		reset(conn)
	}
}

func reset(conn net.Conn) {
	if tcp, ok := conn.(*net.TCPConn); ok {
		_ = tcp.SetLinger(0) // it may be closed already
	}
	_ = conn.Close()
}

func (w *network) close() {
	for _, p := range w.proxies {
		_ = p.Close()
	}
	w.heal()
	w.hangUp()
	w.running.Wait()
}

func (w *network) accept(lis net.Listener, key way, target string) {
	for {
		conn, err := lis.Accept()
		if err != nil {
			return // closed
		}
		w.running.Go(func() { w.forward(conn, key, target) })
	}
}

// forward proxies one connection until it closes.
func (w *network) forward(dialled net.Conn, key way, target string) {
	if key.from == 0 {
		key.from = whoDialled(dialled, w.pids())
	}
	if !w.admit(dialled, key) {
		return
	}
	defer w.forget(dialled)
	w.pass(key)
	served, err := net.DialTimeout("tcp", target, time.Second)
	if err != nil {
		return // nothing is listening
	}
	if !w.admit(served, key) {
		return
	}
	defer w.forget(served)
	var both sync.WaitGroup
	both.Go(func() { w.pump(served, dialled, key) })
	both.Go(func() { w.pump(dialled, served, way{key.to, key.from}) })
	both.Wait()
}

// admit registers an open connection, unless its link is cut.
func (w *network) admit(conn net.Conn, between way) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.ways[between].cut || w.ways[way{between.to, between.from}].cut {
		reset(conn)
		return false
	}
	w.open[conn] = between
	return true
}

func (w *network) forget(conn net.Conn) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.open, conn)
	_ = conn.Close()
}

// pass blocks while the way is frozen, and applies its delay.
func (w *network) pass(on way) {
	for {
		w.mu.Lock()
		t, changed := w.ways[on], w.changed
		w.mu.Unlock()
		if !t.frozen {
			if t.delay > 0 {
				<-time.After(t.delay)
			}
			return
		}
		<-changed
	}
}

func (w *network) pump(to, from net.Conn, on way) {
	buf := make([]byte, 32<<10)
	for {
		n, err := from.Read(buf)
		w.pass(on)
		if n > 0 {
			if _, err := to.Write(buf[:n]); err != nil {
				_ = from.Close()
				return
			}
		}
		switch {
		case err == nil:
			continue
		case errors.Is(err, io.EOF):
			if tcp, ok := to.(*net.TCPConn); ok {
				_ = tcp.CloseWrite() // the other direction notices a failure
			}
		default:
			_ = to.Close()
		}
		return
	}
}
