package server

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/quorate/quorate/consensus/sdk/tcpwatch"
	"github.com/quorate/quorate/core/cluster/auth"
	"github.com/quorate/quorate/core/sleep"
)

// listener is one bound socket.
type listener struct {
	server *Server
	cfg    ListenerConfig
	socket net.Listener
}

// acceptPauseMax bounds the pause after a failed accept, such as when the
// process is out of file descriptors.
const acceptPauseMax = time.Second

// serve accepts until ctx ends, then waits for its connections.
func (l *listener) serve(ctx context.Context) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	l.server.metrics.authentications.WithLabelValues(l.cfg.Name, "failed") // at zero, so that an alert sees the first one
	var pause time.Duration
	for {
		if !sleep.For(ctx, l.server.awaitRate(l.cfg.Kind)) {
			return nil
		}
		socket, err := l.socket.Accept()
		switch {
		case err == nil:
			pause = 0
			if l.admit(ctx, socket, remoteAddr(socket), Anonymous, auth.Identity{}, &wg) != nil { // admit has logged it
				closeSocket(socket)
			}
		case ctx.Err() != nil:
			return nil
		case errors.Is(err, net.ErrClosed):
			return fmt.Errorf("listener %q was closed: %w", l.cfg.Name, err)
		default:
			pause = min(max(2*pause, 5*time.Millisecond), acceptPauseMax)
			if log, ok := l.server.quiet.Allow(l.server.log, "accept on "+l.cfg.Name); ok {
				log.Warn("cannot accept connections", "listener", l.cfg.Name, "error", err)
			}
			if !sleep.For(ctx, pause) {
				return nil
			}
		}
	}
}

// awaitRate returns how long a listener waits before it accepts the next connection.
func (s *Server) awaitRate(kind Kind) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if kind == Cluster || s.limits.MaxConnectionRate == 0 {
		return 0
	}
	return s.made.until(float64(s.limits.MaxConnectionRate), time.Now())
}

// admit serves a connection in its own goroutines, or fails if there are too many.
func (l *listener) admit(ctx context.Context, socket net.Conn, remote netip.AddrPort, principal string, delegate auth.Identity, wg *sync.WaitGroup) error {
	s := l.server
	if reason := s.take(l.cfg.Kind, remote.Addr()); reason != "" {
		l.exceeded("connection refused", reason, remote)
		return fmt.Errorf("it refuses the connection because of the limit %s", reason)
	}
	s.metrics.accepted.WithLabelValues(l.cfg.Name).Inc()
	s.metrics.connections.WithLabelValues(l.cfg.Name).Inc()
	c := newConn(l, socket, remote)
	c.session.Principal, c.delegate = principal, delegate
	if l.cfg.Kind == Cluster {
		tcpwatch.Watch(socket)
		c.peer = c.enter()
	}
	wg.Go(func() {
		defer c.peer.leave()
		defer s.metrics.connections.WithLabelValues(l.cfg.Name).Dec()
		defer s.give(l.cfg.Kind, remote.Addr())
		c.serve(ctx)
	})
	return nil
}

// exceeded counts and logs that a connection from remote hit a limit.
func (l *listener) exceeded(message, reason string, remote netip.AddrPort) {
	l.server.metrics.refused.WithLabelValues(l.cfg.Name, reason).Inc()
	if log, ok := l.server.quiet.Allow(l.server.log, reason+remote.Addr().String()); ok {
		log.Warn(message, "listener", l.cfg.Name, "remote", remote, "reason", reason) //nolint:sloglint // callers pass constants
	}
}

// closeSocket closes a socket and ignores the error.
func closeSocket(socket net.Conn) {
	_ = socket.Close() // the error is not actionable
}

func remoteAddr(socket net.Conn) netip.AddrPort {
	if tcp, ok := socket.RemoteAddr().(*net.TCPAddr); ok {
		a := tcp.AddrPort()
		return netip.AddrPortFrom(a.Addr().Unmap(), a.Port())
	}
	return netip.AddrPort{}
}

// counts tracks the number of open client connections.
type counts struct {
	all   int
	perIP map[netip.Addr]int
}

func newCounts() counts { return counts{perIP: make(map[netip.Addr]int)} }

// take counts a new connection, or returns the limit that it would break.
func (s *Server) take(kind Kind, ip netip.Addr) (reason string) {
	if kind == Cluster {
		return ""
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.limits.MaxConnectionRate > 0 {
		s.made.take(float64(s.limits.MaxConnectionRate), time.Now())
	}
	switch {
	case !s.addresses.connect(ip, time.Now()):
		return "max_connection_creation_rate_per_ip"
	case s.limits.MaxConnections > 0 && s.counts.all >= s.limits.MaxConnections:
		return "max_connections"
	case s.limits.MaxConnectionsPerIP > 0 && s.counts.perIP[ip] >= s.limits.MaxConnectionsPerIP:
		return "max_connections_per_ip"
	}
	s.counts.all++
	s.counts.perIP[ip]++
	return ""
}

// give undoes take.
func (s *Server) give(kind Kind, ip netip.Addr) {
	if kind == Cluster {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.counts.all--
	s.counts.perIP[ip]--
	if s.counts.perIP[ip] == 0 {
		delete(s.counts.perIP, ip)
	}
}
