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

// maxStrangers limits the connections that have not yet been authorized for anything but the probes.
// Their descriptors come out of the node's reserve.
const maxStrangers = 32

// listener puts every connection into its lobby.
type listener struct {
	net.Listener
	lobby  *lobby.Lobby
	secure bool
}

func (l listener) Accept() (net.Conn, error) {
	socket, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	l.lobby.Enter(socket)
	c := &conn{Conn: socket, lobby: l.lobby}
	c.handshaking.Store(l.secure)
	return c, nil
}

// conn is an accepted socket.
type conn struct {
	net.Conn
	lobby       *lobby.Lobby
	handshaking atomic.Bool // the TLS handshake has not succeeded yet
	trusted     atomic.Bool // a request other than a probe has been admitted
}

// trust exempts the connection from the limits on strangers.
func (c *conn) trust() {
	c.trusted.Store(true)
	c.lobby.Leave(c.Conn)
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
	defer c.lobby.Leave(c.Conn)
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
