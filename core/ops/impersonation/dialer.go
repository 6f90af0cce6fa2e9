package impersonation

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/core/cluster/auth"
	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/kafka/server"
)

// ErrUnreachable is wrapped in the error for a broker that is down or does not respond.
var ErrUnreachable = errors.New("unreachable")

// Identity is a person who has been authenticated.
type Identity struct {
	Principal string // such as "User:alice"
	Host      string // the IP address that the person connects from
	// Fingerprint is set after a login with a password. A broker that knows another one refuses the person's connections.
	Fingerprint auth.Fingerprint
}

// Config connects a Dialer to its broker. Every field is required.
type Config struct {
	BrokerID int32
	Image    func() *metadata.Image
	// Adopt is server.Server.Adopt of this broker's server for clients.
	Adopt func(context.Context, net.Conn, server.Person) error
	Peers *interbroker.Pool
	Calls interbroker.Calls
}

// Dialer reaches the brokers of the cluster. It holds no resources until it is used.
type Dialer struct {
	cfg     Config
	watches *watches
}

// New returns a Dialer, which the caller must close.
func New(cfg Config) *Dialer {
	return &Dialer{cfg: cfg, watches: newWatches(cfg.Peers, cfg.Image)}
}

// Close stops watching other brokers. Clients must be closed separately.
func (d *Dialer) Close() { d.watches.close() }

// Client returns a client whose requests are handled as those of id. The caller must close it. opts override the
// defaults, which suit a person who waits for the answer.
//
// Metadata and FindCoordinator name brokers by server.DelegatedEndpoint; DescribeCluster has their real addresses. The
// only seed broker is this one.
func (d *Dialer) Client(id Identity, opts ...kgo.Opt) (*kgo.Client, error) {
	address, err := netip.ParseAddr(id.Host)
	if err != nil {
		return nil, fmt.Errorf("the host of %s: %w", id.Principal, err)
	}
	person := server.Person{Principal: id.Principal, Host: address, Fingerprint: id.Fingerprint}
	host, port := server.DelegatedEndpoint(d.cfg.BrokerID)
	return kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(net.JoinHostPort(host, strconv.Itoa(int(port)))),
		kgo.Dialer(func(ctx context.Context, _, address string) (net.Conn, error) { return d.dial(ctx, address, person) }),
		kgo.ClientID("quorate-console"),
		kgo.DisableClientMetrics(),
		kgo.RequestRetries(d.retries()),
		kgo.RetryBackoffFn(func(tries int) time.Duration { return min(time.Duration(tries)*10*time.Millisecond, time.Second) }),
		kgo.MetadataMinAge(50 * time.Millisecond),
	}, opts...)...)
}

// maxRetries keeps the pauses between the tries of a request under a second in all.
const maxRetries = 12

// retries lets a request that any broker can answer get round to this one, if the others are down.
func (d *Dialer) retries() int {
	n := 1
	for range d.cfg.Image().Brokers() {
		n++
	}
	return min(max(n, 2), maxRetries)
}

func (d *Dialer) dial(ctx context.Context, address string, p server.Person) (net.Conn, error) {
	broker, ok := server.DelegatedBroker(address)
	switch {
	case !ok:
		return nil, fmt.Errorf("%q is not the address of a broker for delegated clients", address)
	case broker != d.cfg.BrokerID:
		socket, err := d.dialOther(ctx, broker, p)
		if err != nil {
			return nil, dialError{err}
		}
		return socket, nil
	}
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	ours, theirs := net.Pipe()
	if err := d.cfg.Adopt(ctx, theirs, p); err != nil {
		return nil, errors.Join(fmt.Errorf("broker %d: %w", broker, err), ours.Close())
	}
	return ours, nil
}

// dialTimeout bounds the wait for a broker that responds, but is slow to accept a connection.
const dialTimeout = 5 * time.Second

func (d *Dialer) dialOther(ctx context.Context, broker int32, p server.Person) (net.Conn, error) {
	alive, release := d.watches.watch(broker)
	if alive.Err() != nil {
		release()
		return nil, context.Cause(alive)
	}
	socket, err := d.cfg.Peers.Connect(ctx, broker) // has its own limit, which excludes the look-up of a name
	if err != nil {
		release()
		return nil, unreachable(broker, err)
	}
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	c := &watchedConn{Conn: socket, alive: alive}
	stop := context.AfterFunc(alive, c.interrupt)
	c.release = sync.OnceFunc(func() {
		stop()
		release()
	})
	stopDial := context.AfterFunc(ctx, c.interrupt)
	err = server.Delegate(c, p)
	if !stopDial() {
		err = unreachable(broker, ctx.Err())
	} else if err != nil && !errors.Is(err, ErrUnreachable) {
		err = fmt.Errorf("broker %d: %w", broker, err)
	}
	if err != nil {
		_ = c.Close() // it may be closed already
		return nil, err
	}
	return c, nil
}

func unreachable(broker int32, cause error) error {
	// Not wrapped: kgo would take a timeout or a network error as a reason to try again.
	return fmt.Errorf("broker %d is %w: %s", broker, ErrUnreachable, cause.Error())
}

// dialError makes kgo try another broker if any will do, and otherwise give up at once.
type dialError struct{ error }

func (e dialError) Unwrap() error { return &net.OpError{Op: "dial", Err: e.error} }

// watchedConn is a connection that fails as soon as its broker stops responding.
type watchedConn struct {
	net.Conn
	alive   context.Context // the lifetime of the connection
	release func()
}

// interrupt ends reads and writes. It closes the socket below TLS, whose Close can block.
func (c *watchedConn) interrupt() {
	socket := c.Conn
	if secure, ok := socket.(interface{ NetConn() net.Conn }); ok {
		socket = secure.NetConn()
	}
	socket.Close()
}

func (c *watchedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	return n, c.explain(err)
}

func (c *watchedConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	return n, c.explain(err)
}

func (c *watchedConn) explain(err error) error {
	if err != nil && c.alive.Err() != nil {
		return dialError{context.Cause(c.alive)}
	}
	return err
}

func (c *watchedConn) Close() error {
	c.release()
	return c.Conn.Close()
}
