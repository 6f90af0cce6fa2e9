package host

import (
	"crypto/elliptic"
	"crypto/x509"
	"testing"
	"time"

	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/wallclock"
)

// A host may reconnect to its plugin at any time.
func TestCertificatesOutlastAStepBack(t *testing.T) {
	id, err := NewIdentity(elliptic.P256())
	must.NoError(t, err)
	cert, err := x509.ParseCertificate(id.Pair.Certificate[0])
	must.NoError(t, err)
	started := time.Now().Round(0)
	client := id.clientConfig(x509.NewCertPool())
	wallclock.Step(t, -time.Hour)
	if time.Now().Before(cert.NotBefore) {
		t.Errorf("the host's certificate is not valid before %v", cert.NotBefore)
	}
	if at := client.Time(); at.Before(started) {
		t.Errorf("the plugin's certificate would be verified at %v, before its start", at)
	}
}
