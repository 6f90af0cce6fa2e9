package admin

import (
	"crypto/tls"
	"net"
	"net/http"
	"sync/atomic"

	"github.com/quorate/quorate/consensus/sdk/tlsalert"
)

// lingeringListener lets rejected clients read their TLS alert. net/http runs the handshake itself,
// so the wait has to be part of closing the socket.
type lingeringListener struct{ net.Listener }

func (l lingeringListener) Accept() (net.Conn, error) {
	socket, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &lingeringConn{Conn: socket}, nil
}

type lingeringConn struct {
	net.Conn
	secured atomic.Bool // the handshake has succeeded
}

func (c *lingeringConn) Close() error {
	if c.secured.Load() {
		return c.Conn.Close()
	}
	go func() { // a stopping server closes its connections one by one, under a lock
		defer c.Conn.Close()
		tlsalert.Linger(c.Conn)
	}()
	return nil
}

// noteHandshake is an http.Server.ConnState hook.
func noteHandshake(conn net.Conn, state http.ConnState) {
	if secure, ok := conn.(*tls.Conn); ok && state == http.StateActive {
		if c, ok := secure.NetConn().(*lingeringConn); ok {
			c.secured.Store(true)
		}
	}
}
