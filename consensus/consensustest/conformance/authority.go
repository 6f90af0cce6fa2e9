package conformance

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensustest/testcert"
)

// peerName is the name that peer certificates must cover, in addition to 127.0.0.1.
const peerName = "brokers.kit.quorate"

func newAuthority(name string) *testcert.Authority {
	return testcert.NewAuthority(testcert.Subject{CommonName: name})
}

// replicaSubject returns the subject that a replica's peers expect.
func replicaSubject(cluster string, id uint64) testcert.Subject {
	return testcert.Subject{CommonName: "replica", Names: []string{peerName, fmt.Sprintf("replica-%d.%s", id, cluster), "127.0.0.1", "::1"}}
}

// issue signs a certificate. Its owner trusts the authorities in trusted.
func issue(a *testcert.Authority, s testcert.Subject, trusted ...*testcert.Authority) *consensus.PeerTLS {
	t := a.Issue(s).PeerTLS()
	t.CA, t.AllowedSANs = testcert.Bundle(trusted...), []string{peerName}
	return t
}

func parseCertificate(data []byte) (*x509.Certificate, error) {
	block, _ := pem.Decode(data)
	if block == nil {
		return nil, fmt.Errorf("no PEM block in %d bytes", len(data))
	}
	return x509.ParseCertificate(block.Bytes)
}
