package httpserver

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"sync/atomic"

	"github.com/quorate/quorate/consensus/sdk/tlslinger"
)

// listener counts every new connection as a stranger.
type listener struct {
	net.Listener
	limits *limits
	secure bool
}

func (l listener) Accept() (net.Conn, error) {
	socket, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	if l.limits.strangers.Enter(socket) {
		l.limits.exceeded(tooManyStrangers, socket)
	}
	c := &conn{Conn: socket, limits: l.limits}
	c.handshaking.Store(l.secure)
	return c, nil
}

// conn is an accepted socket.
type conn struct {
	net.Conn
	limits      *limits
	handshaking atomic.Bool // the TLS handshake has not succeeded yet
	trusted     atomic.Bool // a request's credentials have been accepted
}

// begin counts the connection as busy until end is called. If too many are, it sends a refusal and
// returns false.
func (c *conn) begin(w http.ResponseWriter) bool {
	if !c.limits.busy.TryAcquire(1) {
		c.limits.exceeded(tooManyRequests, c.Conn)
		w.Header().Set("Connection", "close")
		w.Header().Set("Retry-After", "1")
		deny(w, http.StatusServiceUnavailable, "unavailable", fmt.Sprintf("the admin listener is already serving %d requests; try again", c.limits.each))
		return false
	}
	c.leave()
	return true
}

func (c *conn) end() {
	c.rest()
	c.limits.busy.Release(1)
}

// rest counts the connection as the most recently used of the idle ones.
func (c *conn) rest() {
	c.leave()
	if c.limits.idle.Enter(c.Conn) {
		c.limits.exceeded(tooManyIdle, c.Conn)
	}
}

func (c *conn) leave() {
	c.limits.strangers.Leave(c.Conn)
	c.limits.idle.Leave(c.Conn)
}

// Close lets a rejected client read its TLS alert. net/http runs the handshake itself, so the wait has
// to be part of closing the socket.
func (c *conn) Close() error {
	if !c.handshaking.Load() {
		return c.release()
	}
	go func() { // a stopping server closes its connections one by one, under a lock
		tlslinger.Linger(c.Conn)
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
