package pemfile

import (
	"crypto/x509"
	"encoding/pem"
	"os"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"

	"github.com/quorate/quorate/consensus/consensustest/testcert"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func block(kind, der string) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: []byte(der)}))
}

// issue returns a certificate and its key in DER.
func issue() (cert, key string) {
	c := testcert.SelfSigned(testcert.Subject{})
	return string(c.Leaf.Raw), string(must(x509.MarshalPKCS8PrivateKey(c.Pair().PrivateKey)))
}

func utf16(text string, bom unicode.BOMPolicy) string {
	return must(unicode.UTF16(unicode.LittleEndian, bom).NewEncoder().String(text))
}

func write(t *testing.T, path, content string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestReadPair(t *testing.T) {
	t.Chdir(t.TempDir())
	certDER, keyDER := issue()
	otherCert, otherKey := issue()
	cert, key := block("CERTIFICATE", certDER), block("PRIVATE KEY", keyDER)
	const expected = ": expected a PEM certificate at the top of c, and its unencrypted PEM key in k$"
	for _, tt := range []struct{ name, cert, key, want string }{
		{"plain", cert, key, ""},
		{"one file", key + cert, key + cert, ""},
		{"CRLF and BOM", "\ufeff" + strings.ReplaceAll(cert, "\n", "\r\n"), "\ufeff" + strings.ReplaceAll(key, "\n", "\r\n"), ""},
		{"UTF-16", utf16(cert, unicode.UseBOM), utf16(key, unicode.UseBOM), ""},
		{"indented", "  " + strings.ReplaceAll(cert, "\n", "\n  "), key, ""},
		{"encrypted", cert, block("ENCRYPTED PRIVATE KEY", "noise"), "failed to parse private key.*" + expected},
		{"DER certificate", certDER, key, "PEM data in certificate input" + expected},
		{"DER key", cert, keyDER, "PEM data in key input" + expected},
		{"swapped", key, cert, "may have been switched" + expected},
		{"mismatched", cert, block("PRIVATE KEY", otherKey), "does not match public key" + expected},
		{"chain in reverse", block("CERTIFICATE", otherCert) + cert, key, "does not match public key" + expected},
		{"empty key", cert, "\ufeff\r\n", "PEM data in key input" + expected},
	} {
		write(t, "c", tt.cert)
		write(t, "k", tt.key)
		_, err := ReadPair("c", "k")
		if (err == nil) != (tt.want == "") || err != nil && !regexp.MustCompile(tt.want).MatchString(err.Error()) {
			t.Errorf("%s: got %v, want %q", tt.name, err, tt.want)
		}
	}
}

func TestBundles(t *testing.T) {
	t.Chdir(t.TempDir())
	first, key := issue()
	second, _ := issue()
	a, b := block("CERTIFICATE", first), block("CERTIFICATE", second)
	for _, tt := range []struct {
		name, content    string
		usable, unusable int
		want             string
	}{
		{"two files with a BOM", "\ufeff" + a + "\ufeff" + b, 2, 0, ""},
		{"no final line break", strings.TrimSpace(a) + b, 2, 0, ""},
		{"one is cut short", a + b[:100], 1, 1, ""},
		{"empty", "", 0, 0, "expected at least one in ca"},
		{"DER", first, 0, 0, "no PEM certificate"},
		{"a key", block("PRIVATE KEY", key), 0, 0, "no PEM certificate"},
	} {
		write(t, "ca", tt.content)
		f := must(Read("ca"))
		_, err := f.Pool()
		if len(f.Certificates()) != tt.usable || f.Unreadable() != tt.unusable || (err == nil) != (tt.want == "") || err != nil && !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: got %d usable, %d unusable, %v; want %d, %d, %q", tt.name, len(f.Certificates()), f.Unreadable(), err, tt.usable, tt.unusable, tt.want)
		}
	}
}
