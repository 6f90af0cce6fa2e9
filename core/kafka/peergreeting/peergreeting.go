// Package peergreeting serves a node's cluster listener before its broker exists, so that starting nodes can greet each other.
//
// [Open] binds the socket and answers a few calls. The broker's server then takes the socket with [Listener.HandOver], and
// keeps answering those calls through [Guard].
package peergreeting

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"

	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/kafka/server"
)

// Listener serves the cluster listener until the broker does. The socket stays bound in between, because a peer takes a
// refused connection as proof that no backend runs here.
type Listener struct {
	socket   net.Listener
	arrivals chan arrival
	closed   chan struct{}
	close    func() error // closes the socket

	stopServing        context.CancelFunc
	serving, accepting sync.WaitGroup
}

// arrival is a result of Accept.
type arrival struct {
	conn net.Conn
	err  error
}

// Open answers calls on the one listener of cfg. The listener outlives ctx, and ends with Close.
func Open(ctx context.Context, cfg server.Config, calls interbroker.Calls) (*Listener, error) {
	d := &Listener{arrivals: make(chan arrival), closed: make(chan struct{})}
	d.close = sync.OnceValue(func() error {
		close(d.closed)
		return d.socket.Close()
	})
	listen := cfg.Listen
	if listen == nil {
		listen = func(address string) (net.Listener, error) { return net.Listen("tcp", address) }
	}
	cfg.Listen = func(address string) (_ net.Listener, err error) {
		d.socket, err = listen(address)
		left := make(chan struct{})
		return &tenant{d, left, sync.OnceValue(func() error { close(left); return nil })}, err
	}
	// Running brokers send all their usual requests here, which is not worth a line each.
	s, err := server.New(cfg, guard{calls: calls}, slog.New(slog.DiscardHandler), nil)
	if err == nil {
		err = s.Listen()
	}
	if err != nil {
		return nil, err
	}
	ctx, d.stopServing = context.WithCancel(context.WithoutCancel(ctx))
	d.accepting.Go(d.accept)
	d.serving.Go(func() { _ = s.Run(ctx) }) // it fails only if the socket is closed, which the broker's server reports
	return d, nil
}

func (d *Listener) accept() {
	for {
		conn, err := d.socket.Accept()
		select {
		case d.arrivals <- arrival{conn, err}:
		case <-d.closed:
			if err == nil {
				conn.Close()
			}
			return
		}
	}
}

// HandOver ends the listener's own connections, and returns the socket for the broker.
func (d *Listener) HandOver() net.Listener {
	d.stopServing()
	d.serving.Wait()
	return &tenant{d, d.closed, d.close}
}

// Close closes the socket, even if it has been handed over.
func (d *Listener) Close() error {
	defer d.accepting.Wait()
	if err := d.HandOver().Close(); !errors.Is(err, net.ErrClosed) {
		return err
	}
	return nil
}

// tenant is one server's use of the socket.
type tenant struct {
	early *Listener
	left  <-chan struct{}
	leave func() error
}

func (t *tenant) Accept() (net.Conn, error) {
	select {
	case a := <-t.early.arrivals:
		return a.conn, a.err
	case <-t.left:
		return nil, net.ErrClosed
	}
}

func (t *tenant) Close() error   { return t.leave() }
func (t *tenant) Addr() net.Addr { return t.early.socket.Addr() }
