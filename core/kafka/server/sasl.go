package server

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net/netip"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/auth"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/protocol"
)

// limitLogin returns a timer that closes the connection unless the client authenticates in time.
func (c *conn) limitLogin() *time.Timer {
	socket, limit := c.socket, c.server.cfg.HandshakeTimeout // the TLS handshake replaces c.socket
	return time.AfterFunc(limit, func() {
		c.rejected(nil, fmt.Errorf("%w: not complete after %v", errLogin, limit))
		closeSocket(socket)
	})
}

// rejected counts and logs a failed authentication.
func (c *conn) rejected(clientID *string, err error) {
	c.server.CountFailedLogin(c.listener.cfg.Name)
	c.complain(clientID, err)
}

// CountFailedLogin records a failed authentication. The listener may belong to another server.
func (s *Server) CountFailedLogin(listener string) {
	s.metrics.authentications.WithLabelValues(listener, "failed").Inc()
}

// AllowLogin reports whether an address may try a credential on another server's listener. It may try
// MaxConnectionRatePerIP different ones a second, besides its connections to this server.
func (s *Server) AllowLogin(ip netip.Addr, credential string) bool {
	return s.addresses.guess(ip, credential, time.Now())
}

// authenticated attributes later requests to a principal.
func (c *conn) authenticated(principal string) {
	c.server.metrics.authentications.WithLabelValues(c.listener.cfg.Name, "ok").Inc()
	s := *c.session
	s.Principal = principal
	c.session = &s
}

// beginSASL takes the handler's place for SaslHandshake and SaslAuthenticate. It runs in the
// reader, so no later request is read until the outcome is known.
func (c *conn) beginSASL(ctx context.Context, x *exchange, req kmsg.Request) Answer {
	x.reserved.release() // an unauthenticated client must not hold request memory while this waits
	var resp protocol.Response
	switch req := req.(type) {
	case *kmsg.SASLHandshakeRequest:
		resp = c.login.handshake(req)
	case *kmsg.SASLAuthenticateRequest:
		ctx, cancel := context.WithTimeout(ctx, c.server.cfg.HandshakeTimeout)
		defer cancel()
		var id *auth.Identity
		if resp, id = c.login.step(ctx, req.SASLAuthBytes); id != nil {
			c.loginTimer.Stop()
			c.authenticated(c.login.principal)
			c.watchLogin(*id)
		}
	}
	if c.login.failure != nil {
		sleep.For(ctx, c.login.cfg.FailureDelay) // KIP-306
	}
	return func(context.Context) (protocol.Response, error) { return resp, nil }
}

// takeBare reads a SASL message that follows SaslHandshake v0: a length and the bytes.
func (c *conn) takeBare(ctx context.Context, x *exchange) error {
	var length uint32
	if err := binary.Read(c.in, binary.BigEndian, &length); err != nil {
		return err
	}
	size := int(min(length, maxLoginBytes+1))
	x.header.Key, x.bare = kmsg.SASLAuthenticate.Int16(), true
	if err := c.login.admit(x.header.Key, size, x.seen); err != nil {
		return err
	}
	message := make([]byte, size)
	if _, err := io.ReadFull(c.in, message); err != nil {
		return err
	}
	c.begin(ctx, x, &Request{Body: &kmsg.SASLAuthenticateRequest{SASLAuthBytes: message}}, size)
	return nil
}

// sendBare answers a bare SASL message. The format cannot carry errors, so on failure the connection
// just closes.
func (c *conn) sendBare(resp *kmsg.SASLAuthenticateResponse) (int, error) {
	if resp.ErrorCode != 0 {
		return 0, nil
	}
	frame := append(binary.BigEndian.AppendUint32(nil, uint32(len(resp.SASLAuthBytes))), resp.SASLAuthBytes...)
	return len(frame), c.write(frame)
}
