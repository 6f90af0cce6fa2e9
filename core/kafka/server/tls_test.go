package server

import (
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/consensus/consensustest/testcert"
)

// testCertificate returns a self-signed certificate for 127.0.0.1 and a pool with it.
func testCertificate(t *testing.T) (tls.Certificate, *x509.CertPool) {
	t.Helper()
	c := testcert.SelfSigned(testcert.Subject{CommonName: "tester", Names: []string{"127.0.0.1"}})
	return c.Pair(), c.Pool()
}

func TestTLS(t *testing.T) {
	t.Parallel()
	certificate, pool := testCertificate(t)
	h := start(t, func(c *Config) {
		c.Listeners[0].TLS = &tls.Config{
			Certificates: []tls.Certificate{certificate}, MinVersion: tls.VersionTLS13,
			ClientCAs: pool, ClientAuth: tls.VerifyClientCertIfGiven,
		}
	})
	secure := tls.Client(h.dial(t, "clients"), &tls.Config{
		RootCAs: pool, ServerName: "127.0.0.1", Certificates: []tls.Certificate{certificate}, MinVersion: tls.VersionTLS13,
	})
	c := &client{secure, t}
	c.send(request(1, &kmsg.MetadataRequest{}, 9))
	if id, _ := c.answer(); id != 1 {
		t.Errorf("got answer %d, want 1", id)
	}
	if s := <-h.handler.seen; s.Principal != "User:CN=tester" {
		t.Errorf("got principal %q, want the subject of the certificate", s.Principal)
	}

	plain := h.dial(t, "clients")
	plain.send(request(2, &kmsg.MetadataRequest{}, 9))
	plain.readAll()
	h.stop()
	if !strings.Contains(h.log.String(), "TLS handshake failed") {
		t.Errorf("got log %q, want the failed handshake", h.log)
	}
}

// eagerConn appends data to the client's last handshake message, like a request that is sent
// before the server has checked the certificate.
type eagerConn struct {
	net.Conn
	writes int
}

func (c *eagerConn) Write(p []byte) (int, error) {
	c.writes++
	if c.writes != 2 {
		return c.Conn.Write(p)
	}
	n, err := c.Conn.Write(slices.Concat(p, make([]byte, 16<<10)))
	return min(n, len(p)), err
}

// Clients would report a reset instead of the alert.
func TestRejectedCertificateEndsWithoutAReset(t *testing.T) {
	t.Parallel()
	certificate, pool := testCertificate(t)
	h := start(t, func(c *Config) {
		c.Listeners[0].TLS = &tls.Config{Certificates: []tls.Certificate{certificate}, ClientCAs: pool, ClientAuth: tls.RequireAndVerifyClientCert}
	})
	socket := h.dial(t, "clients")
	_, alert := io.ReadAll(tls.Client(&eagerConn{Conn: socket}, &tls.Config{RootCAs: pool, ServerName: "127.0.0.1"}))
	if _, end := io.ReadAll(socket); alert == nil || !strings.Contains(alert.Error(), "certificate required") || end != nil {
		t.Errorf("got %v and then %v, want an alert and an orderly close", alert, end)
	}
}

// readAll discards input until the server hangs up.
func (c *client) readAll() {
	c.t.Helper()
	for buffer := make([]byte, 512); ; {
		if _, err := c.Read(buffer); err != nil {
			return
		}
	}
}

// A client that connects and says nothing does not hold a handshake open.
func TestSilentHandshake(t *testing.T) {
	t.Parallel()
	certificate, _ := testCertificate(t)
	h := start(t, func(c *Config) {
		c.HandshakeTimeout = 30 * time.Millisecond
		c.Listeners[0].TLS = &tls.Config{Certificates: []tls.Certificate{certificate}, MinVersion: tls.VersionTLS13}
	})
	h.dial(t, "clients").readAll()
}

// Silent connections to the cluster listener are limited, and displace neither a connected broker nor a new one.
func TestUnfinishedClusterHandshakesAreLimited(t *testing.T) {
	t.Parallel()
	certificate, pool := testCertificate(t)
	h := start(t, func(c *Config) {
		c.HandshakeTimeout = time.Hour
		c.Listeners[0].Kind = Cluster
		c.Listeners[0].TLS = &tls.Config{Certificates: []tls.Certificate{certificate}}
	})
	connect := func() *client {
		return &client{tls.Client(h.dial(t, "clients"), &tls.Config{RootCAs: pool, ServerName: "127.0.0.1"}), t}
	}
	wantServed := func(c *client) {
		c.send(request(1, &kmsg.ApiVersionsRequest{}, 0))
		if id, _ := c.answer(); id != 1 {
			t.Errorf("got answer %d, want 1", id)
		}
	}
	broker := connect()
	wantServed(broker)
	oldest := h.dial(t, "clients")
	for range h.cfg.MaxClusterConnections / 3 {
		h.dial(t, "clients")
	}
	oldest.wantClosed()
	wantServed(broker)
	wantServed(connect())
}
