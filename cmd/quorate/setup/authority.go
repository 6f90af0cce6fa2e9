package setup

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"time"
)

// nodeName is in every node's certificate and in no client's. Nodes require it of each other.
const nodeName = "quorate-node"

const (
	authorityYears   = 10
	certificateYears = 2
)

// Authority signs the certificates of one cluster.
type Authority struct {
	pair tls.Certificate
	pem  []byte
}

func newAuthority(cluster string) (*Authority, Files, error) {
	cert, key, err := issue(&x509.Certificate{
		Subject:  pkix.Name{Organization: []string{"Quorate"}, CommonName: fmt.Sprintf("%.50s authority", cluster)},
		NotAfter: time.Now().AddDate(authorityYears, 0, 0),
		KeyUsage: x509.KeyUsageCertSign, IsCA: true, MaxPathLenZero: true,
	}, nil)
	if err != nil {
		return nil, nil, err
	}
	pair, err := tls.X509KeyPair(cert, key)
	return &Authority{pair, cert}, Files{"ca.pem": cert, "ca.key": key}, err
}

// ReadAuthority reads ca.pem and ca.key from a directory.
func ReadAuthority(dir string) (*Authority, error) {
	cert, err := os.ReadFile(filepath.Join(dir, "ca.pem"))
	if err != nil {
		return nil, err
	}
	key, err := os.ReadFile(filepath.Join(dir, "ca.key"))
	if err != nil {
		return nil, err
	}
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		return nil, err
	}
	if !pair.Leaf.IsCA || time.Now().After(pair.Leaf.NotAfter) {
		return nil, errors.New("ca.pem has expired or is not an authority")
	}
	return &Authority{pair, cert}, nil
}

var hostName = regexp.MustCompile(`^\w[\w-]*(\.\w[\w-]*)*$`)

func checkHost(host string) error {
	if ip := net.ParseIP(host); ip.IsUnspecified() || ip == nil && !hostName.MatchString(host) {
		return fmt.Errorf("%q is not a host that clients can connect to; give a name or an IP address, without a port", host)
	}
	return nil
}

// Node returns node.pem, node.key and ca.pem for a node with these names or IP addresses.
func (a *Authority) Node(hosts ...string) (Files, error) {
	cert := &x509.Certificate{
		Subject:     pkix.Name{CommonName: nodeName},
		DNSNames:    []string{nodeName, "localhost"},
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, // for commands that run on the node
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	for _, host := range hosts {
		if err := checkHost(host); err != nil {
			return nil, err
		}
		if ip := net.ParseIP(host); ip != nil {
			cert.IPAddresses = append(cert.IPAddresses, ip)
		} else {
			cert.DNSNames = append(cert.DNSNames, host)
		}
	}
	return a.sign("node", cert)
}

// Client returns client.pem, client.key and ca.pem for the principal User:CN=name.
func (a *Authority) Client(name string) (Files, error) {
	if name == "" || name == nodeName {
		return nil, fmt.Errorf("the name of a client must not be empty or %s", nodeName)
	}
	return a.sign("client", &x509.Certificate{
		Subject:     pkix.Name{CommonName: name},
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	})
}

func (a *Authority) sign(file string, template *x509.Certificate) (Files, error) {
	template.KeyUsage, template.NotAfter = x509.KeyUsageDigitalSignature, time.Now().AddDate(certificateYears, 0, 0)
	cert, key, err := issue(template, &a.pair)
	return Files{"ca.pem": a.pem, file + ".pem": cert, file + ".key": key}, err
}

// issue returns a new certificate and its key as PEM. Without a signer it is self-signed.
func issue(template *x509.Certificate, signer *tls.Certificate) (cert, key []byte, err error) {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, fmt.Errorf("generate a key: %w", err)
	}
	if signer == nil {
		signer = &tls.Certificate{Leaf: template, PrivateKey: private}
	}
	template.BasicConstraintsValid = true
	template.NotBefore = time.Now().Add(-time.Hour) // other machines' clocks may be behind
	if cert, err = x509.CreateCertificate(rand.Reader, template, signer.Leaf, private.Public(), signer.PrivateKey); err != nil {
		return nil, nil, fmt.Errorf("sign the certificate of %s: %w", template.Subject, err)
	}
	if key, err = x509.MarshalPKCS8PrivateKey(private); err != nil { // the only format that Java reads
		return nil, nil, fmt.Errorf("encode a key: %w", err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), nil
}
