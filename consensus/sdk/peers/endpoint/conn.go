package endpoint

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"time"

	"github.com/quorate/quorate/consensus/sdk/tlslinger"
)

// Conn is a connection to or from a peer.
type Conn struct {
	net.Conn // the socket, or TLS over it

	socket     net.Conn
	identity   *identity // nil means plaintext
	acceptedBy *Endpoint // nil for a dialled connection
}

// CheckReplica returns an error if the peer's certificate is not valid for replica; see peertls.CheckReplica. Without
// TLS, every replica passes.
func (c *Conn) CheckReplica(replica uint64) error {
	secured, ok := c.Conn.(*tls.Conn)
	if !ok {
		return nil
	}
	return c.identity.checkReplica(secured.ConnectionState(), replica)
}

// Close closes the socket. It sends no TLS alert, which would block on a peer that does not read.
func (c *Conn) Close() error {
	if c.acceptedBy != nil {
		c.acceptedBy.forget(c.socket)
	}
	return c.socket.Close()
}

// welcome performs the listener's side of the handshake and the greeting.
func (c *Conn) welcome(ctx context.Context, greet Greeter) (serve func(), err error) {
	if err := c.SetDeadline(time.Now().Add(greetingTimeout)); err != nil {
		return nil, err
	}
	if c.identity != nil {
		secured := tls.Server(c.socket, c.identity.server)
		if err := tlslinger.Handshake(ctx, secured); err != nil {
			return nil, err
		}
		c.Conn = secured
	}
	return greet(c)
}

// Dial connects to address, checks that the certificate there is valid for replica, and calls greet to send the
// backend's greeting. The replica is consensus.NoLeader if it is unknown. ctx limits all three steps, but not the life
// of the connection, which the caller closes. Set a time limit with dnsfallback.Within, which excludes the look-up of a name.
func (e *Endpoint) Dial(ctx context.Context, address string, replica uint64, greet func(*Conn) error) (*Conn, error) {
	socket, err := e.cfg.Dial(ctx, address)
	if err != nil {
		return nil, err
	}
	conn := &Conn{Conn: socket, socket: socket, identity: e.identity.Load()}
	keep := context.AfterFunc(ctx, func() { _ = socket.Close() }) // introduce then fails
	err = conn.introduce(address, replica, greet)
	if !keep() {
		err = ctx.Err()
	}
	if err != nil {
		_ = socket.Close() // err says more
		return nil, fmt.Errorf("connect to %s: %w", address, err)
	}
	return conn, nil
}

// introduce performs the dialer's side of the handshake and the greeting.
func (c *Conn) introduce(address string, replica uint64, greet func(*Conn) error) error {
	if c.identity != nil {
		cfg, err := c.identity.client(address, replica)
		if err != nil {
			return err
		}
		secured := tls.Client(c.socket, cfg)
		if err := secured.Handshake(); err != nil {
			return err
		}
		c.Conn = secured
	}
	return greet(c)
}
