// Package testcert issues TLS certificates for tests. All keys are ECDSA P-256.
//
// Its functions panic on a Subject that X.509 cannot encode, which is a bug in the test.
package testcert

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/quorate/quorate/consensus"
)

// Subject describes a certificate's owner and validity period.
type Subject struct {
	CommonName string
	Names      []string  // host names and IP addresses
	NotBefore  time.Time // zero: an hour ago
	NotAfter   time.Time // zero: in a day
}

// Loopback returns a subject for 127.0.0.1 and the given names.
func Loopback(names ...string) Subject {
	return Subject{Names: append([]string{"127.0.0.1"}, names...)}
}

// Certificate is a certificate with its key.
type Certificate struct {
	Leaf          *x509.Certificate
	CA, Cert, Key []byte // in PEM; CA is the signer's certificate
	key           *ecdsa.PrivateKey
}

// Authority is a certificate that signs others.
type Authority struct{ Certificate }

// NewAuthority returns a root authority.
func NewAuthority(s Subject) *Authority {
	t := s.template()
	t.IsCA, t.BasicConstraintsValid, t.KeyUsage, t.ExtKeyUsage = true, true, x509.KeyUsageCertSign, nil
	return &Authority{sign(t, nil)}
}

// Issue returns a certificate for both clients and servers.
func (a *Authority) Issue(s Subject) Certificate { return sign(s.template(), a) }

// SelfSigned is like Issue, for a certificate that is its own signer.
func SelfSigned(s Subject) Certificate { return sign(s.template(), nil) }

// Bundle returns the content of a CA file that trusts the authorities.
func Bundle(authorities ...*Authority) (bundle []byte) {
	for _, a := range authorities {
		bundle = append(bundle, a.Cert...)
	}
	return bundle
}

// PeerTLS returns the settings of a replica that presents the certificate and trusts its signer.
func (c Certificate) PeerTLS() *consensus.PeerTLS {
	return &consensus.PeerTLS{CA: c.CA, Cert: c.Cert, Key: c.Key}
}

// Pair returns the certificate for a tls.Config.
func (c Certificate) Pair() tls.Certificate {
	return tls.Certificate{Certificate: [][]byte{c.Leaf.Raw}, PrivateKey: c.key, Leaf: c.Leaf}
}

// Pool returns a pool with the certificate's signer.
func (c Certificate) Pool() *x509.CertPool {
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(c.CA)
	return pool
}

func (s Subject) template() *x509.Certificate {
	t := &x509.Certificate{
		Subject:     pkix.Name{CommonName: s.CommonName},
		NotBefore:   cmp.Or(s.NotBefore, time.Now().Add(-time.Hour)),
		NotAfter:    cmp.Or(s.NotAfter, time.Now().Add(24*time.Hour)),
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth, x509.ExtKeyUsageServerAuth},
	}
	for _, name := range s.Names {
		if ip := net.ParseIP(name); ip != nil {
			t.IPAddresses = append(t.IPAddresses, ip)
		} else {
			t.DNSNames = append(t.DNSNames, name)
		}
	}
	return t
}

// sign creates a key and its certificate, which is self-signed if by is nil.
func sign(template *x509.Certificate, by *Authority) Certificate {
	key := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	parent, signer := template, key
	if by != nil {
		parent, signer = by.Leaf, by.key
	}
	der := must(x509.CreateCertificate(rand.Reader, template, parent, key.Public(), signer))
	c := Certificate{
		Leaf: must(x509.ParseCertificate(der)), key: key,
		Cert: encode("CERTIFICATE", der), Key: encode("PRIVATE KEY", must(x509.MarshalPKCS8PrivateKey(key))),
	}
	c.CA = c.Cert
	if by != nil {
		c.CA = by.Cert
	}
	return c
}

// encode clips its result, because certificates share it and callers append to it.
func encode(kind string, der []byte) []byte {
	return slices.Clip(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(fmt.Errorf("issue a test certificate: %w", err))
	}
	return value
}
