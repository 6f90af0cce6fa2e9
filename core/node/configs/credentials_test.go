package configs

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/txtar"

	"github.com/quorate/quorate/consensus/consensustest/testcert"
)

func TestWarningsAboutCredentials(t *testing.T) {
	end := time.Date(2020, 1, 2, 0, 0, 0, 0, time.UTC)
	expired := testcert.SelfSigned(testcert.Subject{NotBefore: end.Add(-time.Hour), NotAfter: end})
	files := txtar.Parse(fmt.Appendf(nil, `
-- quorate.yaml --
admin: { tls: { ca: ca.pem, cert: node.pem, key: node.pem } }
first_user: { name: admin, password_file: password }
kafka: { sasl.oauthbearer.jwks.endpoint.url: keys.json, sasl.oauthbearer.expected.issuer: idp, sasl.oauthbearer.expected.audience: kafka }
-- node.pem --
%s%s-- ca.pem --
%[1]s-----BEGIN CERTIFICATE-----
-- password --
admin
secret
-- keys.json --
{"keys": [{"kid": "one", "kty": "oct"}]}
`, expired.Cert, expired.Key))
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
