// Package faultproxy puts TCP proxies between the replicas of a backend on one machine, so that a test can cut, freeze or
// delay the traffic between any two of them. Replicas are named by their ids, which are not 0.
//
// Call Connect and Listen from one goroutine, before Address and Close. The other methods may be called
// concurrently.
package faultproxy

import (
	"errors"
	"io"
	"net"
	"sync"
	"time"
)

// Unknown stands for a replica that dialled a proxy and could not be identified.
const Unknown = 0

// A process may dial before its caller has learned its id. Its connection then waits for up to identifyWait, because no
// cut would ever apply to it.
const (
	identifyWait = 5 * time.Second
	identifyPoll = 5 * time.Millisecond
)

// way is one direction of traffic between two replicas, regardless of which one dialled.
type way struct{ from, to uint64 }

// Traffic describes how one direction of a link treats its bytes. The zero value forwards them.
type Traffic struct {
	// Cut resets existing and new connections, as a rejecting firewall does.
	Cut bool
	// Frozen holds bytes back and keeps connections open. That is how dropped packets look to a user of TCP, which
	// resends them when the link is restored.
	Frozen bool
	// Delay is added to each read of up to 32 KiB.
	Delay time.Duration
	// Held is like Frozen, but [Network.Release] can let some of the bytes pass.
	Held bool
}

// Network is the set of proxies between replicas. Members know each other by their proxy addresses.
type Network struct {
	pids     func() map[uint64]int
	proxies  map[way]net.Listener // from Unknown: shared by all replicas
	running  sync.WaitGroup
	closing  sync.Once
	closed   chan struct{}
	patience time.Duration // for identifying a dialler
	tracer   tracer

	binding sync.Mutex // serializes the opening and closing of fixed; forwarding never waits for it
	fixed   []*fixedProxy

	mu        sync.Mutex
	refused   map[way]bool // from the dialler
	ways      map[way]Traffic
	released  map[way]allowance
	changed   chan struct{}
	open      map[net.Conn]way // both ends of each forwarded connection, with its direction
	forwarded map[way]uint64
}

// New returns a network without proxies.
//
// If pids is not nil, each member has a single address, as the contract requires, and its proxy looks for the dialler
// among the processes that pids returns by replica id. Outside Linux, that is slow and needs lsof and pgrep.
//
// If pids is nil, each replica gets its own proxies to the others, which also works within one process. A replica's
// proxy to itself is then the address for it to advertise. Any peer may dial that one, so it is cut while any link of
// the replica is impaired.
func New(pids func() map[uint64]int) *Network {
	return &Network{
		pids: pids, proxies: map[way]net.Listener{}, closed: make(chan struct{}), patience: identifyWait,
		ways: map[way]Traffic{}, changed: make(chan struct{}), open: map[net.Conn]way{}, forwarded: map[way]uint64{},
		refused: map[way]bool{}, released: map[way]allowance{},
	}
}

// Connect creates any missing proxies between the replicas, which listen at the given addresses.
func (w *Network) Connect(listening map[uint64]string) error {
	for from := range listening {
		for to, target := range listening {
			key := w.key(from, to)
			if w.proxies[key] != nil {
				continue
			}
			lis, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				return err
			}
			w.proxies[key] = lis
			w.running.Go(func() { w.accept(lis, func(conn net.Conn) { w.forward(conn, key, target) }) })
		}
	}
	return nil
}

func (w *Network) key(from, to uint64) way {
	if w.pids != nil {
		return way{Unknown, to}
	}
	return way{from, to}
}

// Address returns the address at which one replica dials another, or "" if there is no proxy between them.
func (w *Network) Address(from, to uint64) string {
	if p := w.proxies[w.key(from, to)]; p != nil {
		return p.Addr().String()
	}
	return ""
}

// Set changes how traffic from one replica to another is treated, regardless of which one dialled.
func (w *Network) Set(from, to uint64, t Traffic) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.ways[way{from, to}] = t
	delete(w.released, way{from, to})
	w.wake()
	for conn, between := range w.open {
		if w.isCut(between) {
			reset(conn)
		}
	}
}

// isCut reports whether a connection must be reset. The caller holds mu.
func (w *Network) isCut(between way) bool {
	if between.from != between.to {
		return w.ways[between].Cut || w.ways[way{between.to, between.from}].Cut
	}
	for on, t := range w.ways {
		if t != (Traffic{}) && (on.from == between.to || on.to == between.to) {
			return true
		}
	}
	return false
}

// Forwarded returns the number of bytes that have passed from one replica to another. Either may be Unknown.
func (w *Network) Forwarded(from, to uint64) uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.forwarded[way{from, to}]
}

// Heal undoes every call of Set.
func (w *Network) Heal() {
	w.mu.Lock()
	defer w.mu.Unlock()
	clear(w.ways)
	w.wake()
}

// wake makes all waiting traffic look at its way again. The caller holds mu.
func (w *Network) wake() {
	close(w.changed)
	w.changed = make(chan struct{})
}

// HangUp resets every connection; new ones are let through.
func (w *Network) HangUp() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for conn := range w.open {
		reset(conn)
	}
}

// HangUpFrom resets the connections that one replica has dialled to another; new ones are let through.
func (w *Network) HangUpFrom(from, to uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for conn, between := range w.open {
		if between == (way{from, to}) {
			reset(conn)
		}
	}
}

func reset(conn net.Conn) {
	if tcp, ok := conn.(*net.TCPConn); ok {
		_ = tcp.SetLinger(0) // it may be closed already
	}
	_ = conn.Close()
}

// Close closes the proxies and their connections, and waits for their goroutines.
func (w *Network) Close() {
	w.closing.Do(func() { close(w.closed) })
	for _, p := range w.proxies {
		_ = p.Close()
	}
	w.closeFixed()
	w.HangUp()
	w.Heal()
	w.running.Wait()
}

func (w *Network) isClosed() bool {
	select {
	case <-w.closed:
		return true
	default:
		return false
	}
}

func (w *Network) accept(lis net.Listener, serve func(net.Conn)) {
	for {
		conn, err := lis.Accept()
		if err != nil {
			return // closed
		}
		w.running.Go(func() { serve(conn) })
	}
}

// forward proxies one connection until it closes.
func (w *Network) forward(dialled net.Conn, key way, target string) {
	accepted := time.Now()
	if key.from == Unknown {
		var ok bool
		if key.from, ok = w.identify(dialled); !ok {
			reset(dialled)
			return
		}
	}
	if !w.admit(dialled, key) {
		return
	}
	defer w.forget(dialled)
	w.pass(key, piece{read: accepted})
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

// identify returns the replica that dialled, or Unknown. ok is false if the network was closed meanwhile.
func (w *Network) identify(dialled net.Conn) (id uint64, ok bool) {
	for began := time.Now(); ; {
		if id = w.tracer.whoDialled(dialled, w.pids()); id != Unknown || diallerOf(dialled) == nil || time.Since(began) >= w.patience {
			return id, true
		}
		select {
		case <-time.After(identifyPoll):
		case <-w.closed:
			return Unknown, false
		}
	}
}

// admit registers an open connection, unless it must be reset.
func (w *Network) admit(conn net.Conn, between way) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.isCut(between) || w.refused[between] || w.isClosed() {
		reset(conn)
		return false
	}
	w.open[conn] = between
	return true
}

func (w *Network) forget(conn net.Conn) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.open, conn)
	_ = conn.Close()
}

// pass blocks while the way is frozen or held, counts the bytes, and applies its delay.
func (w *Network) pass(on way, p piece) {
	for {
		w.mu.Lock()
		t, changed, passes := w.ways[on], w.changed, w.mayPass(on, p)
		if passes {
			w.forwarded[on] += uint64(len(p.data))
		}
		w.mu.Unlock()
		if passes {
			if t.Delay > 0 {
				<-time.After(t.Delay)
			}
			return
		}
		<-changed
	}
}

func (w *Network) pump(to, from net.Conn, on way) {
	buf, done := make([]byte, pieceBytes), make(chan struct{})
	defer close(done)
	next, ahead := func() piece { return readPiece(from, buf) }, false
	for {
		p := next()
		if !ahead && p.err == nil && w.isHeld(on) {
			next, ahead = w.readAhead(from, done), true
		}
		w.pass(on, p)
		if len(p.data) > 0 {
			if _, err := to.Write(p.data); err != nil {
				_ = from.Close()
				return
			}
		}
		switch {
		case p.err == nil:
			continue
		case errors.Is(p.err, io.EOF):
			if tcp, ok := to.(*net.TCPConn); ok {
				_ = tcp.CloseWrite() // the other direction notices a failure
			}
		default:
			_ = to.Close()
		}
		return
	}
}
