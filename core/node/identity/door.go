package identity

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"

	"github.com/quorate/quorate/core/kafka/server"
)

// door serves the cluster listener until the broker does. The socket stays bound in between, because a peer takes a
// refused connection as proof that no backend runs here.
type door struct {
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

// openDoor returns nil if cfg has no listener. The door outlives ctx, and ends with shut.
func openDoor(ctx context.Context, cfg server.Config, h server.Handler) (*door, error) {
	if len(cfg.Listeners) == 0 {
		return nil, nil //nolint:nilnil // a single node has no door
	}
	d := &door{arrivals: make(chan arrival), closed: make(chan struct{})}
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
	s, err := server.New(cfg, h, slog.New(slog.DiscardHandler), nil)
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

func (d *door) accept() {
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

// handOver ends the door's own connections, and returns the socket for the broker.
func (d *door) handOver() net.Listener {
	d.stopServing()
	d.serving.Wait()
	return &tenant{d, d.closed, d.close}
}

func (d *door) shut() error {
	defer d.accepting.Wait()
	if err := d.handOver().Close(); !errors.Is(err, net.ErrClosed) {
		return err
	}
	return nil
}

// tenant is one server's use of the socket.
type tenant struct {
	door  *door
	left  <-chan struct{}
	leave func() error
}

func (t *tenant) Accept() (net.Conn, error) {
	select {
	case a := <-t.door.arrivals:
		return a.conn, a.err
	case <-t.left:
		return nil, net.ErrClosed
	}
}

func (t *tenant) Close() error   { return t.leave() }
func (t *tenant) Addr() net.Addr { return t.door.socket.Addr() }
