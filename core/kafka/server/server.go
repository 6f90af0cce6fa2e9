package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/core/cluster/logratelimit"
)

// Server accepts connections and serves them with a Handler.
type Server struct {
	cfg     Config
	handler Handler
	log     *slog.Logger
	quiet   logratelimit.Limiter
	metrics *metrics
	memory  [2]*memory    // by Kind: clients cannot starve the cluster
	lastID  atomic.Uint64 // the last Session.ID assigned

	addresses *addresses
	peers     *peers
	lines     lines
	adoptions chan adoption
	adopting  atomic.Bool // Run receives from adoptions

	mu        sync.Mutex
	listeners []*listener
	limits    Limits
	counts    counts
	made      bucket // limits the overall rate of client connections
}

// New checks cfg and registers the metrics with reg, which may be nil. It starts nothing.
func New(cfg Config, h Handler, log *slog.Logger, reg prometheus.Registerer) (*Server, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	m, err := newMetrics(reg)
	if err != nil {
		return nil, fmt.Errorf("register metrics: %w", err)
	}
	log = log.With("component", "server")
	return &Server{
		cfg:     cfg,
		handler: h,
		log:     log,
		metrics: m,
		memory:  [2]*memory{Client: newMemory(cfg.RequestMemory), Cluster: newMemory(cfg.RequestMemory)},
		limits:  cfg.Limits,
		counts:  newCounts(),

		addresses: newAddresses(cfg.MaxConnectionRatePerIP),
		peers:     newPeers(cfg.MaxClusterConnections),
		adoptions: make(chan adoption),
	}, nil
}

// SetLimits changes the limits of client connections. Open connections are not affected.
func (s *Server) SetLimits(l Limits) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.limits != l {
		s.limits = l
		s.addresses.setRate(l.MaxConnectionRatePerIP)
	}
}

// SetBrokers makes room on the cluster listener for the connections of n brokers.
func (s *Server) SetBrokers(n int) { s.peers.brokers.Store(int64(n)) }

// Listen binds every listener, or none: the error names the one that could not be
// bound and why, in one sentence.
func (s *Server) Listen() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.listeners) > 0 {
		return errors.New("already listening")
	}
	for _, cfg := range s.cfg.Listeners {
		socket, err := s.bind(cfg.Bind)
		if err != nil {
			s.closeListenersLocked()
			return bindError(cfg, err)
		}
		s.listeners = append(s.listeners, &listener{server: s, cfg: cfg, socket: socket})
	}
	return nil
}

func (s *Server) bind(address string) (net.Listener, error) {
	if s.cfg.Listen != nil {
		return s.cfg.Listen(address)
	}
	return net.Listen("tcp", address)
}

// bindError explains a failed bind to the operator.
func bindError(cfg ListenerConfig, err error) error {
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return fmt.Errorf("listener %q: %s is in use by another process; stop it or bind another port: %w", cfg.Name, cfg.Bind, err)
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return fmt.Errorf("listener %q: %s is not an address of this machine: %w", cfg.Name, cfg.Bind, err)
	case errors.Is(err, syscall.EACCES):
		return fmt.Errorf("listener %q: not allowed to bind %s; ports below 1024 need privileges: %w", cfg.Name, cfg.Bind, err)
	default:
		return fmt.Errorf("listener %q: %w", cfg.Name, err)
	}
}

// Addr returns the address that the named listener is bound to, or nil.
func (s *Server) Addr(name string) net.Addr {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range s.listeners {
		if l.cfg.Name == name {
			return l.socket.Addr()
		}
	}
	return nil
}

// Run serves what Listen has bound, until ctx ends or a listener fails. It then stops accepting and
// reading, gives pending responses DrainTimeout to complete, and returns when the last connection is
// closed: nil if ctx ended.
func (s *Server) Run(ctx context.Context) error {
	s.mu.Lock()
	listeners := s.listeners
	s.mu.Unlock()
	if len(listeners) == 0 {
		return errors.New("nothing to serve: Listen was not called")
	}
	group, ctx := errgroup.WithContext(ctx)
	s.adopting.Store(true) // before the first client can connect
	group.Go(func() error {
		s.serveDelegated(ctx)
		return nil
	})
	for _, l := range listeners {
		group.Go(func() error { return l.serve(ctx) })
	}
	group.Go(func() error {
		<-ctx.Done()
		s.Close()
		return nil
	})
	return group.Wait()
}

// Close releases the listening sockets. Run also calls it. Open connections close
// when Run's context is canceled.
func (s *Server) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closeListenersLocked()
}

func (s *Server) closeListenersLocked() {
	for _, l := range s.listeners {
		if err := l.socket.Close(); err != nil && !errors.Is(err, net.ErrClosed) {
			s.log.Warn("cannot close listener", "listener", l.cfg.Name, "error", err)
		}
	}
	s.listeners = nil
}
