package lab

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/quorate/quorate/consensus/consensustest/testcert"
)

// Certificates is a CA and the certificates it issued, stored as ca.pem plus NAME.pem and NAME.key for each.
type Certificates struct {
	dir string
	// authorities are the CAs in ca.pem, newest first. The newest one signs.
	authorities []*testcert.Authority
}

// NewCertificates creates an authority in dir.
func NewCertificates(dir string) (*Certificates, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	c := &Certificates{dir: dir}
	return c, c.AddAuthority()
}

func newCertificates(dir string, nodes int) (*Certificates, error) {
	c, err := NewCertificates(dir)
	for id := 1; id <= nodes && err == nil; id++ {
		err = c.Issue(nodeName(id), replicaName(id))
	}
	return c, err
}

func nodeName(id int) string { return fmt.Sprintf("node-%d", id) }

func replicaName(id int) string { return fmt.Sprintf("replica-%d.lab", id) }

// AddAuthority creates a new authority, which signs from now on. Earlier ones remain trusted until DropAuthorities.
func (c *Certificates) AddAuthority() error {
	c.authorities = slices.Insert(c.authorities, 0, testcert.NewAuthority(testcert.Subject{CommonName: "lab CA"}))
	return c.writeAuthorities()
}

// DropAuthorities trusts the newest authority only.
func (c *Certificates) DropAuthorities() error {
	c.authorities = c.authorities[:1]
	return c.writeAuthorities()
}

func (c *Certificates) writeAuthorities() error {
	return replaceFile(c.CA(), testcert.Bundle(c.authorities...))
}

// Issue creates a client and server certificate for a loopback host with the given names. It replaces existing files.
func (c *Certificates) Issue(name string, names ...string) error {
	issued := c.authorities[0].Issue(testcert.Subject{CommonName: name, Names: append([]string{"localhost", "127.0.0.1"}, names...)})
	if err := replaceFile(c.Key(name), issued.Key); err != nil {
		return err
	}
	return replaceFile(c.Cert(name), issued.Cert)
}

// replaceFile replaces a file atomically, by renaming.
func replaceFile(path string, content []byte) error {
	if err := os.WriteFile(path+".new", content, 0o600); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}

// CA returns the path of the CA bundle.
func (c *Certificates) CA() string { return filepath.Join(c.dir, "ca.pem") }

// Cert returns the path of a certificate.
func (c *Certificates) Cert(name string) string { return filepath.Join(c.dir, name+".pem") }

// Key returns the path of a certificate's key.
func (c *Certificates) Key(name string) string { return filepath.Join(c.dir, name+".key") }

// section returns a tls section for a config file.
func (c *Certificates) section(id int) map[string]any {
	name := nodeName(id)
	return map[string]any{"ca": c.CA(), "cert": c.Cert(name), "key": c.Key(name)}
}

// Certificates returns the certificates of a cluster with ClusterTLS.
func (c *Cluster) Certificates() *Certificates { return c.certs }

// Renew reissues every node's certificate.
func (c *Cluster) Renew() error {
	for _, n := range c.Nodes() {
		if err := c.certs.Issue(nodeName(n.ID), replicaName(n.ID)); err != nil {
			return err
		}
	}
	return nil
}

// Shown returns the certificate that a listener presents to a client that uses the named
// certificate.
func (c *Certificates) Shown(address, as string) (*x509.Certificate, error) {
	pair, err := tls.LoadX509KeyPair(c.Cert(as), c.Key(as))
	if err != nil {
		return nil, err
	}
	dialer := &net.Dialer{Timeout: 5 * time.Second}
	// Only the presented certificate matters, not its signer.
	conn, err := tls.DialWithDialer(dialer, "tcp", address, &tls.Config{
		MinVersion: tls.VersionTLS12, InsecureSkipVerify: true, Certificates: []tls.Certificate{pair}, //nolint:gosec // see above
	})
	if err != nil {
		return nil, err
	}
	return conn.ConnectionState().PeerCertificates[0], conn.Close()
}

// SignedByNewest reports whether the newest authority signed a certificate.
func (c *Certificates) SignedByNewest(cert *x509.Certificate) bool {
	return cert.CheckSignatureFrom(c.authorities[0].Leaf) == nil
}

// refusal is how long a listener may take to hang up: it checks a certificate after the client's side of the handshake
// is over.
const refusal = 30 * time.Second

// Refused reports whether a listener hangs up on a client that uses the named certificate.
func (c *Certificates) Refused(address, as string) (bool, error) {
	pair, err := tls.LoadX509KeyPair(c.Cert(as), c.Key(as))
	if err != nil {
		return false, err
	}
	conn, err := tls.DialWithDialer(&net.Dialer{Timeout: 5 * time.Second}, "tcp", address, &tls.Config{
		MinVersion: tls.VersionTLS12, InsecureSkipVerify: true, Certificates: []tls.Certificate{pair}, //nolint:gosec // only the server's verdict matters
	})
	if err != nil {
		return false, err
	}
	defer func() { _ = conn.Close() }() // the answer is known by then
	if err := conn.SetReadDeadline(time.Now().Add(refusal)); err != nil {
		return false, err
	}
	_, err = conn.Read(make([]byte, 1))
	_, refused := errors.AsType[tls.AlertError](err)
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "remote error" {
		refused = true
	}
	return refused, nil
}
