package main

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/core/auth/pemfile"
)

// tlsFlags are the flags of every command that dials: which authorities to trust, and which
// certificate to present.
type tlsFlags struct {
	on, insecure              bool
	ca, cert, key, serverName string
}

func (f *tlsFlags) register(cmd *cobra.Command) {
	on := os.Getenv(cli.TLSVariable)
	flags := cmd.PersistentFlags()
	flags.BoolVar(&f.on, "tls", on != "" && on != "false" && on != "0", "use TLS; implied by every other --tls flag (environment: "+cli.TLSVariable+", and so on)")
	flags.StringVar(&f.ca, "tls-ca", os.Getenv(cli.TLSCAVariable), "PEM `file` of the authorities to trust (default: the system's)")
	flags.StringVar(&f.cert, "tls-cert", os.Getenv(cli.TLSCertVariable), "PEM `file` of the client certificate")
	flags.StringVar(&f.key, "tls-key", os.Getenv(cli.TLSKeyVariable), "PEM `file` of its key")
	flags.StringVar(&f.serverName, "tls-server-name", os.Getenv(cli.TLSServerNameVariable), "the `name` that the server's certificate must have (default: the host of the address)")
	flags.BoolVar(&f.insecure, "tls-insecure-skip-verify", false, "trust any certificate: for tests only")
}

// config returns nil if TLS is not asked for.
func (f *tlsFlags) config() (*tls.Config, error) {
	if !f.on && !f.insecure && f.ca == "" && f.cert == "" && f.key == "" && f.serverName == "" {
		return nil, nil
	}
	c := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: f.serverName, InsecureSkipVerify: f.insecure} //nolint:gosec // explicitly requested by the flag
	if f.ca != "" {
		ca, err := pemfile.Read(f.ca)
		if err == nil {
			c.RootCAs, err = ca.Pool()
		}
		if err != nil {
			return nil, cli.Usagef("--tls-ca: %w", err)
		}
	}
	if f.cert == "" && f.key == "" {
		return c, nil
	}
	if f.cert == "" || f.key == "" {
		return nil, cli.Usagef("--tls-cert and --tls-key must be used together")
	}
	pair, err := pemfile.ReadPair(f.cert, f.key)
	if err != nil {
		return nil, cli.Usagef("--tls-cert %s and --tls-key %s: %w", f.cert, f.key, err)
	}
	c.Certificates = []tls.Certificate{pair}
	return c, nil
}

// tlsReason explains a handshake failure and names the flag that helps. It returns "" for other errors.
func tlsReason(err error) string {
	if _, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		return "its certificate is signed by an unknown authority: name it with --tls-ca"
	}
	if name, ok := errors.AsType[x509.HostnameError](err); ok {
		return fmt.Sprintf("its certificate is not for %s: pass its name with --tls-server-name", name.Host)
	}
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok {
		return "its certificate is not valid: " + invalid.Error()
	}
	if _, ok := errors.AsType[tls.RecordHeaderError](err); ok {
		return "it does not use TLS: omit the --tls flags"
	}
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "remote error" { // how crypto/tls reports an alert
		if strings.Contains(op.Err.Error(), "certificate required") {
			return "it requires a client certificate: give one with --tls-cert and --tls-key"
		}
		return "it refused the handshake: " + strings.TrimPrefix(op.Err.Error(), "tls: ")
	}
	return ""
}
