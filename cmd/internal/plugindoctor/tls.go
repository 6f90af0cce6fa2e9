package plugindoctor

import (
	"context"
	"crypto/elliptic"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"time"

	"github.com/quorate/quorate/consensus/host"
)

// tls connects once with a certificate like a broker's and once with an untrusted certificate. If the
// first attempt fails, it tries a P-256 certificate on a fresh plugin process, to locate the fault.
func (e *examination) tls(ctx context.Context) (Finding, error) {
	err := connect(ctx, e.line, e.identity)
	switch {
	case err == nil:
		return e.untrustedClient(ctx)
	case errors.Is(err, errNoSocket):
		return bad(checkSocket, "listen on it before the line is printed, and print its absolute path", "nothing listens at the address in the line: %v", err), nil
	case errors.Is(err, errNoHTTP2):
		return bad(checkTLS, "offer the protocol h2 by ALPN", "the TLS handshake succeeds, but the plugin does not choose HTTP/2"), nil
	case errors.Is(err, os.ErrDeadlineExceeded):
		return bad(checkTLS, "serve HTTP/2 on the connection: gRPC's server, with the socket behind TLS", "it does not respond: %v", err), nil
	}
	if p256, startErr := e.worksWithP256(ctx); startErr != nil {
		return Finding{}, startErr
	} else if p256 {
		return bad(checkTLS, "use a TLS stack with ecdsa_secp521r1_sha512: OpenSSL, Go, rustls with aws-lc-rs; not BoringSSL (PyPI's grpcio) and not rustls with ring",
			"the plugin's TLS stack refuses the broker's certificate, which uses P-521, and accepts one with P-256"), nil
	}
	return bad(checkTLS, "require client certificates, and verify them against the one in PLUGIN_CLIENT_CERT only", "the TLS handshake fails: %v%s", err, e.running.lastStderrLine()), nil
}

// untrustedClient tries to connect with a certificate that the plugin does not know.
func (e *examination) untrustedClient(ctx context.Context) (Finding, error) {
	stranger, err := host.NewIdentity(elliptic.P521())
	if err != nil {
		return Finding{}, err
	}
	if connect(ctx, e.line, stranger) == nil {
		return bad(checkTLS, "require client certificates, and verify them against the one in PLUGIN_CLIENT_CERT only",
			"it accepts clients other than its broker"), nil
	}
	return good(checkTLS, "both sides accept each other and no other client; the broker's certificate uses P-521"), nil
}

func (e *examination) worksWithP256(ctx context.Context) (bool, error) {
	id, err := host.NewIdentity(elliptic.P256())
	if err != nil {
		return false, err
	}
	p, err := startProcess(e.plugin, e.dir, &id)
	if err != nil {
		return false, err
	}
	text, _ := p.firstLine(e.plugin.Timeout)
	l, f := parseLine(text)
	works := f.OK && connect(ctx, l, id) == nil
	p.kill()
	return works, nil
}

var (
	errNoSocket = errors.New("no connection")
	errNoHTTP2  = errors.New("no HTTP/2")
)

// connect performs the TLS handshake and reads the first bytes that the plugin sends: a TLS 1.3 server refuses a
// client's certificate only after the client's handshake.
func connect(ctx context.Context, l line, id host.Identity) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	roots := x509.NewCertPool()
	roots.AddCert(l.certificate)
	var dialer net.Dialer
	raw, err := dialer.DialContext(ctx, "unix", l.address)
	if err != nil {
		return fmt.Errorf("%w: %w", errNoSocket, err)
	}
	defer raw.Close()
	conn := tls.Client(raw, &tls.Config{
		Certificates: []tls.Certificate{id.Pair}, RootCAs: roots, ServerName: "localhost",
		NextProtos: []string{"h2"}, MinVersion: tls.VersionTLS12,
	})
	if err := conn.HandshakeContext(ctx); err != nil {
		return err
	}
	if conn.ConnectionState().NegotiatedProtocol != "h2" {
		return errNoHTTP2
	}
	return greet(conn)
}

// greet sends the HTTP/2 preface and empty settings, and waits for an answer.
func greet(conn net.Conn) error {
	if err := conn.SetDeadline(time.Now().Add(5 * time.Second)); err != nil {
		return err
	}
	settings := []byte{0, 0, 0, 4, 0, 0, 0, 0, 0}
	if _, err := conn.Write(append([]byte("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"), settings...)); err != nil {
		return err
	}
	if _, err := conn.Read(make([]byte, 1)); err != nil {
		return fmt.Errorf("after the handshake: %w", err)
	}
	return nil
}
