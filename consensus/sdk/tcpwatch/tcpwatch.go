// Package tcpwatch ends TCP connections whose packets no longer arrive.
//
// TCP doubles its pause after every lost packet, so a connection stays dead for about as long again as the network was
// cut. A new connection works at once.
//
// Only the other host's kernel has to answer. A connection therefore survives a slow link, and a peer that is frozen or
// does not read. TCP_USER_TIMEOUT would end it once the peer's window has been closed for the timeout.
package tcpwatch

import (
	"context"
	"net"
	"time"

	"github.com/quorate/quorate/consensus/sdk/dnsfallback"
)

// patience is about how long sent data may stay unacknowledged.
const patience = 3 * time.Second

// keepAlive gives a connection that only waits something to send. After a cut, it also finds out that the other end
// has been closed meanwhile.
var keepAlive = net.KeepAliveConfig{Enable: true, Idle: 2 * time.Second, Interval: time.Second, Count: 5}

// Dial connects to a TCP address with [dnsfallback.Dial], and watches the connection.
func Dial(ctx context.Context, address string) (net.Conn, error) {
	conn, err := dnsfallback.Dial(ctx, address)
	if err == nil {
		Watch(conn)
	}
	return conn, err
}

// Watch ends conn a few seconds after it has gone silent. Its reads and writes then fail with [net.ErrClosed] or
// [syscall.ETIMEDOUT]. The watch ends when conn is closed. Watch does nothing unless conn is a [*net.TCPConn], so call it
// before adding TLS.
func Watch(conn net.Conn) {
	if socket, ok := conn.(*net.TCPConn); ok {
		_ = socket.SetKeepAliveConfig(keepAlive) // the socket is broken, which its user notices, or keeps the system's timers
		watch(socket)
	}
}
