package server

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/quorate/quorate/core/cluster/auth"
)

// ListenerConfig configures one listening socket.
type ListenerConfig struct {
	Name string // unique
	Kind Kind
	Bind string      // host:port; port 0 picks a free port
	TLS  *tls.Config // nil: plaintext
	// SASL lists the accepted mechanisms; every client must use one of them. If it is empty, a
	// client is identified by its certificate, or is anonymous.
	SASL []string
}

// Authentication configures how client listeners identify their clients.
type Authentication struct {
	// Authenticator is required by listeners with SASL.
	Authenticator *auth.Authenticator
	// Certificates maps client certificates to users. Kafka: ssl.principal.mapping.rules.
	Certificates auth.Mapping
	// MaxSession returns the time after which a SASL client must re-authenticate. If it is nil or returns zero, the
	// default, the client must do so only when its token expires. Kafka: connections.max.reauth.ms.
	MaxSession func() time.Duration
	// FailureDelay is how long the response to a failed authentication is delayed. Default 100 ms.
	// Kafka: connection.failed.authentication.delay.ms.
	FailureDelay time.Duration
}

// Limits bound the client connections. Config.MaxClusterConnections bounds the others.
type Limits struct {
	// MaxConnections bounds the open client connections; zero: no limit. The broker lowers it if the
	// process may not open that many files (ulimit -n). Default 10000, which takes about 300 MB when
	// all are busy at once and 120 MB when they are idle. Kafka: max.connections.
	MaxConnections int
	// MaxConnectionsPerIP bounds the open connections from one address; zero: no limit. Default 0.
	// Kafka: max.connections.per.ip.
	MaxConnectionsPerIP int

	// MaxConnectionRate bounds the client connections accepted per second; excess connections wait
	// in the listener's backlog. Zero, the default: no limit. Kafka: max.connection.creation.rate
	// (KIP-612).
	MaxConnectionRate int
	// MaxConnectionRatePerIP bounds the new connections per second from one address; excess
	// connections are closed immediately. Zero, the default: no limit. Kafka: the per-IP
	// connection_creation_rate quota (KIP-612).
	MaxConnectionRatePerIP int
}

// Config holds the server's settings. DefaultConfig has the defaults.
type Config struct {
	Listeners []ListenerConfig
	// Listen binds an address; nil means TCP.
	Listen         func(address string) (net.Listener, error)
	Authentication Authentication
	// BrokerHungUp, if not nil, is called when a broker closes the connection that carried its heartbeats.
	BrokerHungUp func(id int32)
	// Clients, if not nil, adopts the connections that brokers open on a cluster listener with Delegate.
	Clients *Server

	// MaxRequestBytes bounds a request on the wire. Default 100 MiB.
	// Kafka: socket.request.max.bytes.
	MaxRequestBytes int
	// MaxInflight is the maximum number of in-flight requests per connection; further requests stay
	// unread in the socket. Default 16.
	MaxInflight int
	// RequestMemory bounds the total memory of requests in progress and fetch responses, in bytes;
	// half of it is for producers: their records, and the state kept for each partition until it is
	// acknowledged. When it is exhausted, the server stops reading and TCP backpressure slows the
	// clients down. Requests above 1 MiB, which are common only when administering large clusters,
	// have a separate budget of half this size, and so do responses that are much larger than their
	// requests. The cluster listener has its own budgets. Default 64 MiB. Kafka:
	// queued.max.request.bytes.
	RequestMemory int64

	// Limits are the initial connection limits; SetLimits changes them.
	Limits
	// MaxClusterConnections bounds the open connections of a cluster listener. A third is for peers
	// that have not yet proved to be brokers. SetBrokers raises it for a large cluster. Default 384.
	MaxClusterConnections int

	// IdleTimeout is the time after which an idle client connection is closed. Default 10 min.
	// Kafka: connections.max.idle.ms.
	IdleTimeout time.Duration
	// ParkAfter is how long an idle plaintext connection keeps its 16 KiB input buffer. Default 1 s.
	ParkAfter time.Duration
	// ReadTimeout is how long a request may take to arrive in full after its first byte; a client
	// that trickles bytes is disconnected. Default 30 s.
	ReadTimeout time.Duration
	// WriteTimeout is how long a client may take to accept one response. Default 30 s.
	WriteTimeout time.Duration
	// HandshakeTimeout bounds the TLS handshake and SASL together, and the wait for a broker's first
	// request on a cluster listener without TLS. Default 10 s.
	HandshakeTimeout time.Duration
	// DrainTimeout is how long pending responses may take to complete when the server stops, before
	// their context is canceled. Default 1 s.
	DrainTimeout time.Duration
}

// DefaultConfig returns the defaults, without listeners.
func DefaultConfig() Config {
	return Config{
		Authentication:        Authentication{FailureDelay: 100 * time.Millisecond},
		MaxRequestBytes:       100 << 20,
		MaxInflight:           16,
		RequestMemory:         64 << 20,
		MaxConnections:        10_000,
		MaxClusterConnections: 384,
		IdleTimeout:           10 * time.Minute,
		ParkAfter:             time.Second,
		ReadTimeout:           30 * time.Second,
		WriteTimeout:          30 * time.Second,
		HandshakeTimeout:      10 * time.Second,
		DrainTimeout:          time.Second,
	}
}

// Validate returns every problem with the settings at once.
func (c Config) Validate() error {
	var errs []error
	names := make(map[string]bool, len(c.Listeners))
	for _, l := range c.Listeners {
		if l.Name == "" || l.Name == Delegated || names[l.Name] {
			errs = append(errs, fmt.Errorf("listener name %q is empty or not unique", l.Name))
		}
		names[l.Name] = true
		if len(l.SASL) > 0 && c.Authentication.Authenticator == nil {
			errs = append(errs, fmt.Errorf("listener %q has SASL, but there is no Authenticator", l.Name))
		}
		if l.TLS == nil && slices.Contains(l.SASL, auth.Plain) {
			errs = append(errs, fmt.Errorf("listener %q offers PLAIN without TLS", l.Name))
		}
	}
	for _, f := range []struct {
		name  string
		value int64
	}{
		{"MaxRequestBytes", int64(c.MaxRequestBytes)},
		{"MaxInflight", int64(c.MaxInflight)},
		{"MaxClusterConnections", int64(c.MaxClusterConnections)},
		{"RequestMemory", c.RequestMemory},
		{"IdleTimeout", int64(c.IdleTimeout)},
		{"ParkAfter", int64(c.ParkAfter)},
		{"ReadTimeout", int64(c.ReadTimeout)},
		{"WriteTimeout", int64(c.WriteTimeout)},
		{"HandshakeTimeout", int64(c.HandshakeTimeout)},
	} {
		if f.value <= 0 {
			errs = append(errs, fmt.Errorf("%s is %d, must be positive", f.name, f.value))
		}
	}
	if min(c.MaxConnections, c.MaxConnectionsPerIP, c.MaxConnectionRate, c.MaxConnectionRatePerIP) < 0 || c.DrainTimeout < 0 {
		errs = append(errs, errors.New("MaxConnections, MaxConnectionsPerIP, MaxConnectionRate, MaxConnectionRatePerIP and DrainTimeout must not be negative"))
	}
	return errors.Join(errs...)
}
