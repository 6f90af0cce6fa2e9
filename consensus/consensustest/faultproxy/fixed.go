package faultproxy

import (
	"errors"
	"fmt"
	"net"
	"syscall"
	"time"
)

// A process that is being forked holds copies of all sockets, so a port may stay bound for a moment after its listener
// was closed.
const (
	bindWait = 5 * time.Second
	bindPoll = 5 * time.Millisecond
)

// fixedProxy is a proxy at an address of the caller's choice.
type fixedProxy struct {
	way
	address, target string
	listener        net.Listener // nil while it refuses connections
}

// Listen adds a proxy at address, through which one replica dials target, a port of another replica. A link may have
// any number of them. Reserve the address with package ports, so that no other program takes it during Refuse.
//
// If from is Unknown, the proxy is for all other replicas. It resets a connection that none of their processes holds,
// so that no traffic escapes a fault.
func (w *Network) Listen(from, to uint64, address, target string) error {
	if from == Unknown && w.pids == nil {
		return fmt.Errorf("proxy of %s: cannot identify diallers; pass their process ids to New", target)
	}
	w.binding.Lock()
	defer w.binding.Unlock()
	p := &fixedProxy{way: way{from, to}, address: address, target: target}
	if err := w.bind(p); err != nil {
		return err
	}
	w.fixed = append(w.fixed, p)
	return nil
}

// bind opens a proxy's port. The caller holds binding.
func (w *Network) bind(p *fixedProxy) error {
	lis, err := net.Listen("tcp", p.address)
	for began := time.Now(); errors.Is(err, syscall.EADDRINUSE) && time.Since(began) < bindWait; {
		<-time.After(bindPoll)
		lis, err = net.Listen("tcp", p.address)
	}
	if err != nil {
		return fmt.Errorf("proxy of %s: %w", p.target, err)
	}
	p.listener = lis
	w.running.Go(func() { w.accept(lis, func(conn net.Conn) { w.forwardKnown(conn, p.way, p.target) }) })
	return nil
}

func (p *fixedProxy) unbind() {
	if p.listener != nil {
		_ = p.listener.Close() // it holds no data
		p.listener = nil
	}
}

// forwardKnown proxies a connection if another replica has dialled it.
func (w *Network) forwardKnown(conn net.Conn, key way, target string) {
	if key.from == Unknown {
		key.from = w.tracer.whoDialled(conn, w.pids())
	}
	if key.from == Unknown || key.from == key.to {
		reset(conn)
		return
	}
	w.forward(conn, key, target)
}

// Refuse resets the connections that one replica dials to another, until Accept. Unlike Traffic.Cut, it spares those
// that the other one dials. It also closes the ports that Listen has opened for this dialler, as if their process had
// died.
func (w *Network) Refuse(from, to uint64) {
	w.binding.Lock()
	defer w.binding.Unlock()
	for _, p := range w.fixed {
		if p.way == (way{from, to}) {
			p.unbind()
		}
	}
	w.setRefused(way{from, to}, true)
	w.HangUpFrom(from, to)
}

// Accept undoes Refuse.
func (w *Network) Accept(from, to uint64) error {
	w.binding.Lock()
	defer w.binding.Unlock()
	w.setRefused(way{from, to}, false)
	var errs []error
	for _, p := range w.fixed {
		if p.way == (way{from, to}) && p.listener == nil {
			errs = append(errs, w.bind(p))
		}
	}
	return errors.Join(errs...)
}

func (w *Network) setRefused(on way, refused bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.refused[on] = refused
}

func (w *Network) closeFixed() {
	w.binding.Lock()
	defer w.binding.Unlock()
	for _, p := range w.fixed {
		p.unbind()
	}
	w.fixed = nil
}
