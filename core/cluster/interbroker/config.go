package interbroker

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/consensus/sdk/tcpwatch"
)

// Config holds the settings of a Pool. DefaultConfig has the defaults.
type Config struct {
	SelfID   int32       // this broker's id, for logging
	ClientID string      // sent in every request header. Default "quorate".
	TLS      *tls.Config // nil means plaintext. ServerName defaults to the dialled host.
	// TLSNow, if set, replaces TLS and is loaded for every connection, because certificates are
	// renewed while the broker runs.
	TLSNow *atomic.Pointer[tls.Config]

	// Dial connects to an address; nil means TCP.
	Dial func(ctx context.Context, address string) (net.Conn, error)
	// DialTimeout bounds a connection attempt with its TLS handshake, but without the look-up of a name. Default 1 s.
	DialTimeout time.Duration
	// WriteTimeout bounds the time to write a request to the socket. Default 10 s.
	WriteTimeout time.Duration
	// BackoffMin and BackoffMax bound the pause between connection attempts, which
	// doubles with each failure. Defaults 50 ms and 1 s. During the pause, requests
	// fail with ErrUnreachable immediately.
	BackoffMin, BackoffMax time.Duration
	// MaxPending bounds the outstanding requests per connection; beyond that, Request
	// blocks. Default 1024.
	MaxPending int
	// MaxResponseBytes bounds a response. Default 256 MiB.
	MaxResponseBytes int
	// Near is the longest round trip at which a broker has the zero Pace. Default 1.5 ms.
	Near time.Duration
}

// DefaultConfig returns the defaults.
func DefaultConfig() Config {
	return Config{
		ClientID:         "quorate",
		DialTimeout:      time.Second,
		WriteTimeout:     10 * time.Second,
		BackoffMin:       50 * time.Millisecond,
		BackoffMax:       time.Second,
		MaxPending:       1024,
		MaxResponseBytes: 256 << 20,
		Near:             1500 * time.Microsecond,
	}
}

// withDefaults returns c with zero fields set to their defaults.
func (c Config) withDefaults() Config {
	d := DefaultConfig()
	c.ClientID = cmp.Or(c.ClientID, d.ClientID)
	c.DialTimeout = cmp.Or(c.DialTimeout, d.DialTimeout)
	c.WriteTimeout = cmp.Or(c.WriteTimeout, d.WriteTimeout)
	c.BackoffMin = cmp.Or(c.BackoffMin, d.BackoffMin)
	c.BackoffMax = max(cmp.Or(c.BackoffMax, d.BackoffMax), c.BackoffMin)
	c.MaxPending = cmp.Or(c.MaxPending, d.MaxPending)
	c.MaxResponseBytes = cmp.Or(c.MaxResponseBytes, d.MaxResponseBytes)
	c.Near = cmp.Or(c.Near, d.Near)
	if c.Dial == nil {
		c.Dial = tcpwatch.Dial
	}
	return c
}

// Validate checks that c is valid for New. Zero values stand for defaults.
func (c Config) Validate() error {
	if c.DialTimeout < 0 || c.WriteTimeout < 0 || c.BackoffMin < 0 || c.BackoffMax < 0 {
		return errors.New("a timeout or back-off is negative")
	}
	if c.MaxPending < 0 || c.MaxResponseBytes < 0 {
		return errors.New("MaxPending or MaxResponseBytes is negative")
	}
	if len(c.ClientID) > 249 {
		return errors.New("ClientID is longer than 249 bytes")
	}
	return nil
}
