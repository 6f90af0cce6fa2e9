package auth

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"testing"

	"github.com/quorate/quorate/test/must"
)

func TestRules(t *testing.T) {
	t.Parallel()
	raw, err := asn1.Marshal(pkix.RDNSequence{
		{{Type: asn1.ObjectIdentifier{2, 5, 4, 5}, Value: "7"}},
		{{Type: asn1.ObjectIdentifier{0, 9, 2342, 19200300, 100, 1, 25}, Value: "org"}},
		{{Type: asn1.ObjectIdentifier{2, 5, 4, 11}, Value: "A/B"}},
		{{Type: asn1.ObjectIdentifier{2, 5, 4, 10}, Value: "Acme, Inc"}},
		{{Type: asn1.ObjectIdentifier{2, 5, 4, 3}, Value: "Alice"}},
	})
	must.NoError(t, err)
	const subject = `CN=Alice,O=Acme\, Inc,OU=A/B,DC=org,2.5.4.5=#130137`
	for text, want := range map[string]string{
		"":                                      subject,
		"RULE:^CN=Bob.*$/bob/ ,\n DEFAULT":      subject,
		"RULE:^CN=(.*?),.*$/$1/L,DEFAULT":       "alice",
		`RULE:CN=(\w+),.*DC=(\w+).*/$1_at_$2/U`: "ALICE_AT_ORG",
		`RULE:.*OU=A\/(B).*/\$\/$1/`:            "$/B",
		"RULE:CN=Alice/admin/":                  "", // a pattern must match the whole subject
	} {
		rules, err := ParseRules(text)
		must.NoError(t, err)
		if id, err := rules.Identify(&x509.Certificate{RawSubject: raw}); id.User != want || (err != nil) != (want == "") {
			t.Errorf("%q: got %q, %v; want %q", text, id.User, err, want)
		}
	}
	for _, text := range []string{"RULE:a/b", "RULE:a/b/X", "RULE:(/b/", "DEFAULT DEFAULT"} {
		if _, err := ParseRules(text); err == nil {
			t.Errorf("ParseRules(%q) succeeded, want an error", text)
		}
	}
}
