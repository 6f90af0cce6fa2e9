package setup

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"net"
	"path/filepath"
	"regexp"
	"time"

	"github.com/quorate/quorate/core/cluster/auth/pemfile"
)

// nodeName is the subject of every node's certificate, and a super user.
const nodeName = "quorate-node"

const (
	authorityYears   = 10
	certificateYears = 2
)

// Authority signs the certificates of one cluster. Clients have a separate signer, which
// the inter-node listeners do not trust, so a client cannot pose as a node.
type Authority struct{ nodes, clients tls.Certificate }

// signers returns the signers by the name of their files.
func (a *Authority) signers() map[string]*tls.Certificate {
	return map[string]*tls.Certificate{"ca": &a.nodes, "client-ca": &a.clients}
}

func newAuthority(cluster string) (*Authority, Files, error) {
	a, files := &Authority{}, Files{}
	for name, signer := range a.signers() {
		cert, key, err := issue(&x509.Certificate{
			Subject:  pkix.Name{Organization: []string{"Quorate"}, CommonName: fmt.Sprintf("%.50s %s", cluster, name)},
			NotAfter: time.Now().AddDate(authorityYears, 0, 0),
			KeyUsage: x509.KeyUsageCertSign, IsCA: true, MaxPathLenZero: true,
		}, nil)
		if err == nil {
			*signer, err = tls.X509KeyPair(cert, key)
		}
		if err != nil {
			return nil, nil, err
		}
		files[name+".pem"], files[name+".key"] = cert, key
	}
	return a, files, nil
}

// ReadAuthority reads the directory "authority" of a generated cluster.
func ReadAuthority(dir string) (*Authority, error) {
	a := &Authority{}
	for name, signer := range a.signers() {
		path := filepath.Join(dir, name)
		var err error
		if *signer, err = pemfile.ReadPair(path+".pem", path+".key"); err != nil {
			return nil, err
		}
		if !signer.Leaf.IsCA || time.Now().After(signer.Leaf.NotAfter) {
			return nil, fmt.Errorf("%s.pem has expired or is not an authority", path)
		}
	}
	return a, nil
}

func certificatePEM(der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
}

// trusted returns ca.pem, the bundle for verifying a node.
func (a *Authority) trusted() []byte { return certificatePEM(a.nodes.Leaf.Raw) }

var hostName = regexp.MustCompile(`^\w[\w-]*(\.\w[\w-]*)*$`)

func checkHost(host string) error {
	if ip := net.ParseIP(host); ip.IsUnspecified() || ip == nil && !hostName.MatchString(host) {
		return fmt.Errorf("%q is not a host that clients can connect to; give a name or an IP address, without a port", host)
	}
	return nil
}

// Node returns the certificate, key and authorities of a node with these names or IP addresses.
func (a *Authority) Node(hosts ...string) (Files, error) {
	cert := &x509.Certificate{
		Subject:     pkix.Name{CommonName: nodeName},
		DNSNames:    []string{"localhost"},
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
	files, err := a.sign("node", &a.nodes, cert)
	if err != nil {
		return nil, err
	}
	files["listener-ca.pem"] = append(a.trusted(), certificatePEM(a.clients.Leaf.Raw)...)
	return files, nil
}

// Client returns client.pem, client.key and ca.pem for the principal User:CN=name.
func (a *Authority) Client(name string) (Files, error) {
	if name == "" || name == nodeName {
		return nil, fmt.Errorf("the name of a client must not be empty or %s", nodeName)
	}
	return a.sign("client", &a.clients, &x509.Certificate{
		Subject:     pkix.Name{CommonName: name},
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	})
}

func (a *Authority) sign(file string, signer *tls.Certificate, template *x509.Certificate) (Files, error) {
	template.KeyUsage, template.NotAfter = x509.KeyUsageDigitalSignature, time.Now().AddDate(certificateYears, 0, 0)
	cert, key, err := issue(template, signer)
	return Files{"ca.pem": a.trusted(), file + ".pem": cert, file + ".key": key}, err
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
	return certificatePEM(cert), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), nil
}
