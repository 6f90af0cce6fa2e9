// Package tlslinger lets a client learn why a TLS server rejected it.
//
// In TLS 1.3 a client starts sending before the server has checked its certificate. Closing a
// socket with unread input resets it, so the client would report a broken connection instead of
// the server's alert.
package tlslinger

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"time"
)

const (
	maxBytes = 64 << 10
	maxTime  = 500 * time.Millisecond
)

// Handshake runs a server's handshake, and calls Linger if it may have failed with an alert.
// The caller closes the connection.
func Handshake(ctx context.Context, conn *tls.Conn) error {
	err := conn.HandshakeContext(ctx)
	_, plaintext := errors.AsType[tls.RecordHeaderError](err)
	if err != nil && !plaintext && !errors.Is(err, os.ErrDeadlineExceeded) {
		Linger(conn.NetConn())
	}
	return err
}

// Linger discards input until the client hangs up, for at most half a second and 64 KiB.
func Linger(socket net.Conn) {
	if socket.SetReadDeadline(time.Now().Add(maxTime)) == nil {
		_, _ = io.CopyN(io.Discard, socket, maxBytes) // the connection is closed however this ends
	}
}
