package configs

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/txtar"
)

func TestWarningsAboutCredentials(t *testing.T) {
	public, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	expired := &x509.Certificate{NotAfter: time.Date(2020, 1, 2, 0, 0, 0, 0, time.UTC)}
	cert, certErr := x509.CreateCertificate(rand.Reader, expired, expired, public, private)
	key, keyErr := x509.MarshalPKCS8PrivateKey(private)
	if err := errors.Join(certErr, keyErr); err != nil {
		t.Fatal(err)
	}
	files := txtar.Parse(fmt.Appendf(nil, `
-- quorate.yaml --
admin: { tls: { ca: ca.pem, cert: node.pem, key: node.pem } }
first_user: { name: admin, password_file: password }
kafka: { sasl.oauthbearer.jwks.endpoint.url: keys.json }
-- node.pem --
%s%s-- ca.pem --
%[1]s-----BEGIN CERTIFICATE-----
-- password --
admin
secret
-- keys.json --
{"keys": [{"kid": "one", "kty": "oct"}]}
`, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})))
	src := source(t, files)
	if err := txtar.Write(&txtar.Archive{Files: files.Files[1:]}, "."); err != nil {
		t.Fatal(err)
	}
	cfg, err := Load(src)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"ca.pem: 1 of its certificates", "node.pem expired on 2020-01-02", "password: the file has 2 lines", `key 1 ("one") is skipped: it is a shared secret`} {
		if !strings.Contains(strings.Join(cfg.Warnings, "\n"), want) {
			t.Errorf("got warnings %q, want %q", cfg.Warnings, want)
		}
	}
}
