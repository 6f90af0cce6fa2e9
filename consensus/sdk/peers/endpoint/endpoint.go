// Package endpoint listens for a backend's peers and dials them, over mutual TLS if the host has configured it. It is
// the lower half of package peers, for a library that brings its own wire format and wants whole connections.
//
// Call [Listen], then [Endpoint.Serve] once, and [Endpoint.Close] at the end. Every connection starts with a greeting
// of the backend's own, in which the dialer names its replica. Until then it waits in a lobby, with a deadline, so
// strangers cannot lock out peers. A connection whose packets no longer arrive ends within seconds; see package
// tcpwatch. All methods are safe for concurrent use.
package endpoint

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/dnsfallback"
	"github.com/quorate/quorate/consensus/sdk/lobby"
	"github.com/quorate/quorate/consensus/sdk/monotonic"
	"github.com/quorate/quorate/consensus/sdk/tcpwatch"
)

// MaxStrangers is the number of accepted connections that may be in their greeting at once.
const MaxStrangers = 64

const (
	defaultMaxConns = 128
	greetingTimeout = 5 * time.Second
	acceptPause     = 50 * time.Millisecond // after a failed accept, most likely for lack of file descriptors
)

// Config configures an Endpoint.
type Config struct {
	// Start supplies the cluster id, the addresses and the certificates.
	Start consensus.StartConfig
	// MaxConns returns the current limit on accepted connections. Nil means 128.
	MaxConns func() int
	// IgnoreForeignNames treats a certificate that names replicas of other clusters only like one that names no
	// replica. By default it is refused.
	IgnoreForeignNames bool
	// Log defaults to slog.Default.
	Log *slog.Logger
	// Dial opens the connections to peers. It defaults to tcpwatch.Dial.
	Dial func(ctx context.Context, address string) (net.Conn, error)
	// Peers returns the addresses that the backend may have to dial. From Serve on, their names are kept resolved, so that
	// an election does not wait for the name server. It may be nil, and is ignored if Dial is set.
	Peers func() []string
}

// Endpoint is a replica's listener and TLS identity.
type Endpoint struct {
	cfg      Config
	listener net.Listener
	lobby    *lobby.Lobby
	identity atomic.Pointer[identity] // nil means plaintext

	refused     atomic.Uint64
	lastWarning monotonic.Instant

	ctx     context.Context // cancelled by Close
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu       sync.Mutex
	accepted map[net.Conn]struct{} // open sockets
}

// Listen binds the peer address. Invalid certificates yield consensus.ErrInvalidArgument.
func Listen(cfg Config) (*Endpoint, error) {
	cfg.Log = cmp.Or(cfg.Log, slog.Default())
	if cfg.Dial == nil {
		cfg.Dial = tcpwatch.Dial
	} else {
		cfg.Peers = nil
	}
	if cfg.MaxConns == nil {
		cfg.MaxConns = func() int { return defaultMaxConns }
	}
	e := &Endpoint{cfg: cfg, lobby: lobby.New(MaxStrangers), accepted: make(map[net.Conn]struct{})}
	if settings := cfg.Start.Peer.TLS; settings != nil {
		who, err := newIdentity(*settings, cfg)
		if err != nil {
			return nil, err
		}
		e.identity.Store(who)
	}
	var err error
	if e.listener, err = net.Listen("tcp", cfg.Start.Peer.Listen); err != nil {
		return nil, fmt.Errorf("listen for peers: %w", err)
	}
	e.ctx, e.cancel = context.WithCancel(context.Background())
	return e, nil
}

// Address returns the address that the listener is bound to.
func (e *Endpoint) Address() string { return e.listener.Addr().String() }

// Advertised returns the address that peers are to dial.
func (e *Endpoint) Advertised() string { return cmp.Or(e.cfg.Start.Peer.Advertise, e.Address()) }

// Refused returns the number of connections whose handshake or greeting has failed.
func (e *Endpoint) Refused() uint64 { return e.refused.Load() }

// A Greeter reads the greeting of an accepted connection, whose TLS handshake is complete, and calls
// [Conn.CheckReplica] with the replica that it names. An error is logged and closes the connection. Otherwise serve is
// called on the same goroutine and owns the connection, which then has no deadline.
type Greeter func(conn *Conn) (serve func(), err error)

// Serve starts accepting connections and returns. Each is greeted on its own goroutine.
func (e *Endpoint) Serve(greet Greeter) {
	e.running.Go(func() { e.accept(greet) })
	if e.cfg.Peers != nil {
		e.running.Go(func() { dnsfallback.Prefetch(e.ctx, e.cfg.Peers) })
	}
}

func (e *Endpoint) accept(greet Greeter) {
	for {
		socket, err := e.listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			e.cfg.Log.Warn("accept peer connection", "error", err)
			select {
			case <-time.After(acceptPause):
			case <-e.ctx.Done():
			}
			continue
		}
		if err := e.admit(socket); err != nil {
			e.logRefusal(socket, err)
			_ = socket.Close() // nothing was sent
			continue
		}
		tcpwatch.Watch(socket)
		e.lobby.Enter(socket)
		e.running.Go(func() { e.welcome(socket, greet) })
	}
}

// admit records an accepted socket if there is room for it.
func (e *Endpoint) admit(socket net.Conn) error {
	limit := e.cfg.MaxConns()
	e.mu.Lock()
	defer e.mu.Unlock()
	if len(e.accepted) >= limit {
		return fmt.Errorf("too many connections from peers; the limit is %d", limit)
	}
	if err := e.ctx.Err(); err != nil {
		return err
	}
	e.accepted[socket] = struct{}{}
	return nil
}

func (e *Endpoint) forget(socket net.Conn) {
	e.mu.Lock()
	defer e.mu.Unlock()
	delete(e.accepted, socket)
}

func (e *Endpoint) welcome(socket net.Conn, greet Greeter) {
	conn := &Conn{Conn: socket, socket: socket, identity: e.identity.Load(), acceptedBy: e}
	serve, err := conn.welcome(e.ctx, greet)
	e.lobby.Leave(socket)
	if err != nil {
		e.refused.Add(1)
		e.logRefusal(socket, err)
		_ = conn.Close() // the refusal has been logged
		return
	}
	_ = socket.SetDeadline(time.Time{}) // fails only on a closed socket, which serve will notice
	serve()
}

// logRefusal warns at most once a second.
func (e *Endpoint) logRefusal(socket net.Conn, err error) {
	level := slog.LevelDebug
	silent := errors.Is(err, io.EOF) // the dialer sent nothing, as a liveness probe does
	if !silent && e.ctx.Err() == nil && e.lastWarning.Renew(time.Now(), time.Second) {
		level = slog.LevelWarn
	}
	e.cfg.Log.Log(e.ctx, level, "refused a peer connection", "remote", socket.RemoteAddr().String(), "error", err)
}

// StopAccepting closes the listener and leaves existing connections open. A stopping backend calls it before it closes
// any connection: peers react to a closed connection by probing the address, and must then find it refusing.
func (e *Endpoint) StopAccepting() {
	_ = e.listener.Close() // fails only if it is closed already
}

// Close closes the listener and the accepted connections, and waits for the calls of the Greeter and its serve
// functions. Dialled connections stay open. It may be called more than once.
func (e *Endpoint) Close() {
	e.StopAccepting()
	e.cancel()
	e.mu.Lock()
	sockets := slices.Collect(maps.Keys(e.accepted))
	e.mu.Unlock()
	for _, socket := range sockets {
		_ = socket.Close() // its user gets an error
	}
	e.running.Wait()
}
