package interbroker

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/consensus/sdk/dnsfallback"
)

// errNoAddress is returned for a broker whose address is unknown.
var errNoAddress = errors.New("its address is not known")

// lane is one connection to one broker. It is either connected, dialing, or backing off
// after a failed attempt.
type lane struct {
	pool   *Pool
	broker int32
	name   string
	log    *slog.Logger

	mu       sync.Mutex
	conn     *conn         // nil if there is none
	dialing  chan struct{} // closed when the attempt under way is over; nil if there is none
	failure  error         // error from the last attempt; nil after a success
	known    []string      // the addresses that the last attempt was for
	good     string        // the address that answered last
	wrong    string        // the address at which another broker answered last
	checked  time.Time     // see movedLocked
	backoff  time.Duration // length of the pause that ends at retryAt
	retryAt  time.Time
	attempts int // consecutive failures
}

// roundTrip sends req over the lane's connection. A connection that broke before it
// took the request, usually one that was idle when its broker restarted, is replaced
// once.
func (l *lane) roundTrip(ctx context.Context, req kmsg.Request, buffer []byte) ([]byte, error) {
	for again := true; ; again = false {
		c, err := l.connection(ctx)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrUnreachable, err)
		}
		frame, err := c.roundTrip(ctx, req, buffer)
		if again && errors.Is(err, ErrUnreachable) && ctx.Err() == nil {
			continue
		}
		return frame, err
	}
}

// connection returns the lane's connection and dials if there is none. All waiters share one
// attempt.
func (l *lane) connection(ctx context.Context) (*conn, error) {
	for {
		l.mu.Lock()
		if l.conn != nil {
			c, moved := l.conn, l.movedLocked()
			l.mu.Unlock()
			if !moved {
				return c, nil
			}
			c.close(net.ErrClosed)
			continue
		}
		if err := l.dialLocked(); err != nil {
			l.mu.Unlock()
			return nil, err
		}
		dialing, previous := l.dialing, l.failure
		l.mu.Unlock()

		select {
		case <-dialing:
		case <-ctx.Done():
			// A look-up can take longer to fail than any caller waits.
			if lookup, ok := errors.AsType[*net.DNSError](previous); ok {
				return nil, fmt.Errorf("%w; the previous attempt failed: %w", ctx.Err(), lookup)
			}
			return nil, ctx.Err()
		}
		l.mu.Lock()
		failure := l.failure
		l.mu.Unlock()
		if failure != nil {
			return nil, failure
		}
	}
}

// dialLocked starts an attempt unless one is under way. Within the pause after a
// failure it returns that failure, unless the broker has a new address by now.
func (l *lane) dialLocked() error {
	if l.dialing != nil {
		return nil
	}
	addresses := l.pool.resolve(l.broker)
	if len(addresses) == 0 {
		return errNoAddress
	}
	same := slices.Equal(addresses, l.known)
	if l.failure != nil && same && time.Now().Before(l.retryAt) {
		return l.failure
	}
	if !same {
		l.backoff = 0
	}
	l.known = slices.Clone(addresses)
	order := slices.Clone(addresses)
	if at := slices.Index(order, l.wrong); at >= 0 {
		order = append(slices.Delete(order, at, at+1), l.wrong)
	}
	if at := slices.Index(order, l.good); at > 0 { // the address that answered last goes first
		order = slices.Insert(slices.Delete(order, at, at+1), 0, l.good)
	}
	done := make(chan struct{})
	if !l.pool.start(func() { l.dial(order, done) }) {
		return net.ErrClosed
	}
	l.dialing = done
	return nil
}

// dial tries each address until one answers, and publishes the result.
func (l *lane) dial(addresses []string, done chan struct{}) {
	var (
		socket  net.Conn
		address string
		err     error
	)
	for _, address = range addresses {
		if socket, err = l.pool.dial(l.pool.ctx, address); err == nil {
			break
		}
	}
	if timedOut(err) {
		l.pool.dropSilent(l.broker)
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	defer close(done)
	l.dialing = nil
	if err == nil {
		c := newConn(l, socket)
		if c.start() {
			l.conn, l.failure, l.backoff, l.attempts, l.good = c, nil, 0, 0, address
			l.log.Debug("connected to broker", "address", address)
			return
		}
		err = errors.Join(net.ErrClosed, socket.Close())
	}
	l.failure = err
	l.pauseLocked()
	l.attempts++
	if l.attempts == 1 {
		l.log.Info("cannot connect to broker", "addresses", addresses, "error", err)
	}
}

// pauseLocked begins the next pause, twice as long as the last.
func (l *lane) pauseLocked() {
	cfg := l.pool.cfg
	l.backoff = min(max(2*l.backoff, cfg.BackoffMin), cfg.BackoffMax)
	l.retryAt = time.Now().Add(l.backoff)
}

// lost takes a broken connection out of the lane.
func (l *lane) lost(c *conn, cause error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.conn == c {
		l.conn = nil
		l.log.Debug("connection to broker lost", "error", cause)
	}
}

// hangUp closes the connection, if there is one.
func (l *lane) hangUp() {
	l.mu.Lock()
	c := l.conn
	l.mu.Unlock()
	if c != nil {
		c.close(net.ErrClosed)
	}
}

// dial connects to address, with the TLS handshake if there is one.
func (p *Pool) dial(ctx context.Context, address string) (net.Conn, error) {
	return dnsfallback.Within(ctx, p.cfg.DialTimeout, func(ctx context.Context) (net.Conn, error) { return p.connect(ctx, address) })
}

func (p *Pool) connect(ctx context.Context, address string) (net.Conn, error) {
	socket, err := p.cfg.Dial(ctx, address)
	if err != nil || p.cfg.TLS == nil {
		return socket, err
	}
	cfg := p.cfg.TLS
	if p.cfg.TLSNow != nil {
		cfg = p.cfg.TLSNow.Load()
	}
	if cfg.ServerName == "" {
		host, _, err := net.SplitHostPort(address)
		if err != nil {
			return nil, errors.Join(err, socket.Close())
		}
		cfg = cfg.Clone()
		cfg.ServerName = host
	}
	secure := tls.Client(socket, cfg)
	if err := secure.HandshakeContext(ctx); err != nil {
		return nil, errors.Join(fmt.Errorf("TLS handshake with %s: %w", address, err), socket.Close())
	}
	return secure, nil
}
