package host

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"time"
)

// Identity is a host's key and certificate, generated the same way as go-plugin's.
type Identity struct {
	PEM  []byte // the certificate, in the format of PLUGIN_CLIENT_CERT
	Pair tls.Certificate
}

// NewIdentity generates an identity. Brokers use P-521.
func NewIdentity(curve elliptic.Curve) (Identity, error) {
	key, err := ecdsa.GenerateKey(curve, rand.Reader)
	if err != nil {
		return Identity{}, fmt.Errorf("generate a key: %w", err)
	}
	template := &x509.Certificate{
		SerialNumber:          big.NewInt(time.Now().UnixNano()), //nolint:forbidigo // an identifier
		Subject:               pkix.Name{CommonName: "localhost", Organization: []string{"HashiCorp"}},
		DNSNames:              []string{"localhost"},
		ExtKeyUsage:           []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth, x509.ExtKeyUsageServerAuth},
		KeyUsage:              x509.KeyUsageDigitalSignature | x509.KeyUsageKeyEncipherment | x509.KeyUsageKeyAgreement | x509.KeyUsageCertSign,
		NotBefore:             time.Unix(0, 0),              // the clock may step back
		NotAfter:              time.Now().AddDate(30, 0, 0), // a host may reconnect at any time
		BasicConstraintsValid: true,
		IsCA:                  true,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return Identity{}, fmt.Errorf("create a certificate: %w", err)
	}
	return Identity{
		PEM:  pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}),
		Pair: tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key},
	}, nil
}

// clientConfig returns the configuration for connections to a plugin that has just started. The plugin's certificate is
// verified as of now, so that a later step of the clock prevents no reconnection.
func (id Identity) clientConfig(roots *x509.CertPool) *tls.Config {
	started := time.Now()
	return &tls.Config{
		Certificates: []tls.Certificate{id.Pair}, RootCAs: roots, ServerName: serverName, MinVersion: tls.VersionTLS12,
		Time: func() time.Time { return started },
	}
}
