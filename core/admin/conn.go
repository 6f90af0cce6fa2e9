package admin

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"sync/atomic"

	"github.com/quorate/quorate/consensus/sdk/lobby"
	"github.com/quorate/quorate/consensus/sdk/tlsalert"
)

// Limits on connections, whose descriptors come out of the node's reserve.
const (
	maxStrangers = 32 // connections that have not been authorized for anything but the probes
	maxIdle      = 64 // authorized connections between requests, which a monitor may leak
)

// lobbies enforce the limits. A connection that is serving an authorized request is in neither.
type lobbies struct{ strangers, idle *lobby.Lobby }

// listener counts every new connection as a stranger.
type listener struct {
	net.Listener
	lobbies lobbies
	secure  bool
}

func (l listener) Accept() (net.Conn, error) {
	socket, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	l.lobbies.strangers.Enter(socket)
	c := &conn{Conn: socket, lobbies: l.lobbies}
	c.handshaking.Store(l.secure)
	return c, nil
}

// conn is an accepted socket.
type conn struct {
	net.Conn
	lobbies     lobbies
	handshaking atomic.Bool // the TLS handshake has not succeeded yet
	trusted     atomic.Bool // a request other than a probe has been admitted
}

// trust exempts the connection from both limits until rest is called.
func (c *conn) trust() {
	c.trusted.Store(true)
	c.leave()
}

// rest counts a trusted connection as idle.
func (c *conn) rest() { c.lobbies.idle.Enter(c.Conn) }

func (c *conn) leave() {
	c.lobbies.strangers.Leave(c.Conn)
	c.lobbies.idle.Leave(c.Conn)
}

// Close lets a rejected client read its TLS alert. net/http runs the handshake itself, so the wait has
// to be part of closing the socket.
func (c *conn) Close() error {
	if !c.handshaking.Load() {
		return c.release()
	}
	go func() { // a stopping server closes its connections one by one, under a lock
		tlsalert.Linger(c.Conn)
		_ = c.release() // no caller is left to report to
	}()
	return nil
}

func (c *conn) release() error {
	defer c.leave()
	return c.Conn.Close()
}

// CloseWrite lets net/http deliver a response to a client whose request body it has not read.
func (c *conn) CloseWrite() error {
	if tcp, ok := c.Conn.(*net.TCPConn); ok {
		return tcp.CloseWrite()
	}
	return nil
}

type connKey struct{}

// withConn is an http.Server.ConnContext hook.
func withConn(ctx context.Context, c net.Conn) context.Context {
	if secure, ok := c.(*tls.Conn); ok {
		c = secure.NetConn()
	}
	return context.WithValue(ctx, connKey{}, c)
}

// connOf returns the connection of a request that the server received.
func connOf(r *http.Request) *conn {
	c, _ := r.Context().Value(connKey{}).(*conn)
	return c
}
