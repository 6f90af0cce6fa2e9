package host

import (
	"bytes"
	"crypto/x509"
	"encoding/base64"
	"io"
	"net"
	"strconv"
	"strings"
	"sync"

	"github.com/hashicorp/go-plugin"

	"github.com/quorate/quorate/consensus/sdk"
)

// firstLine keeps the first line of a plugin's stdout, and passes on the rest.
type firstLine struct {
	complete chan struct{} // closed at the end of the line or of the output, or after maxLineBytes
	rest     io.WriteCloser

	mu   sync.Mutex
	line []byte // with its newline
	done bool
}

// Write implements io.Writer.
func (f *firstLine) Write(p []byte) (int, error) {
	_, err := f.rest.Write(f.keep(p))
	return len(p), err
}

// keep takes the part of p that belongs to the first line, and returns the rest.
func (f *firstLine) keep(p []byte) (rest []byte) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.done {
		return p
	}
	part, rest, ended := bytes.Cut(p, []byte{'\n'})
	f.line = append(f.line, part...)
	if ended || len(f.line) > maxLineBytes {
		f.line, f.done = append(f.line, '\n'), true
		close(f.complete)
	}
	return rest
}

// Close implements io.Closer.
func (f *firstLine) Close() error {
	f.mu.Lock()
	if !f.done {
		f.done = true
		close(f.complete)
	}
	f.mu.Unlock()
	return f.rest.Close()
}

func (f *firstLine) text() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return string(f.line)
}

// handshake is the content of go-plugin's line CORE|MAJOR|NETWORK|ADDRESS|grpc|CERTIFICATE.
type handshake struct {
	address net.Addr
	roots   *x509.CertPool // nil without TLS
}

func (s Spec) parseHandshake(line string, withTLS bool) (h handshake, _ *attemptError) {
	const correct = "correct the line, as in docs/plugins/handshake.md"
	fields := strings.Split(strings.TrimSpace(line), "|")
	if len(fields) < 4 || fields[0] != strconv.Itoa(plugin.CoreProtocolVersion) {
		return h, s.notHandshake(line)
	}
	fields = append(fields, "", "")
	major, err := strconv.Atoi(fields[1])
	switch {
	case err != nil:
		return h, s.notHandshake(line)
	case major != sdk.ProtocolVersion:
		return h, s.incurable("install a plugin built for this broker", "speaks version %d of the contract, this broker version %d", major, sdk.ProtocolVersion)
	case fields[4] != string(plugin.ProtocolGRPC):
		return h, s.incurable(correct, "names the protocol %.20q in its handshake instead of grpc", fields[4])
	case fields[2] == "tcp":
		h.address, err = net.ResolveTCPAddr(fields[2], fields[3])
	default:
		h.address, err = net.ResolveUnixAddr(fields[2], fields[3])
	}
	if err != nil {
		return h, s.incurable(correct, "names an invalid address in its handshake (%v)", err)
	}
	if !withTLS {
		return h, nil
	}
	var certificate *x509.Certificate
	der, err := base64.RawStdEncoding.DecodeString(fields[5])
	if err == nil {
		certificate, err = x509.ParseCertificate(der)
	}
	if err == nil {
		err = certificate.VerifyHostname(serverName)
	}
	if err != nil {
		return h, s.incurable(correct, "has no valid certificate in the sixth field of its handshake (%v)", err)
	}
	h.roots = x509.NewCertPool()
	h.roots.AddCert(certificate)
	return h, nil
}

func (s Spec) notHandshake(line string) *attemptError {
	return s.incurable("send all other output to stderr, also that of launchers and libraries",
		"printed %.200q, but its stdout must begin with the handshake line", strings.TrimSpace(line))
}
