package pemfile

import (
	"crypto/x509"
	"encoding/base64"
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
	legacy := strings.Replace(block("EC PRIVATE KEY", "noise"), "\n", "\nProc-Type: 4,ENCRYPTED\nDEK-Info: AES-256-CBC,00\n\n", 1)
	const pfx = "\x30\x82\x04\x00\x02\x01\x03\x30\x82"
	for _, tt := range []struct{ name, cert, key, want string }{
		{"plain", cert, key, ""},
		{"one file", key + cert, key + cert, ""},
		{"CRLF and BOM", "\ufeff" + strings.ReplaceAll(cert, "\n", "\r\n"), "\ufeff" + strings.ReplaceAll(key, "\n", "\r\n"), ""},
		{"UTF-16", utf16(cert, unicode.UseBOM), utf16(key, unicode.UseBOM), ""},
		{"indented", "  " + strings.ReplaceAll(cert, "\n", "\n  "), key, ""},
		{"encrypted PKCS#8", cert, block("ENCRYPTED PRIVATE KEY", "noise"), "k is encrypted.*openssl pkey -in k "},
		{"encrypted, older form", cert, legacy, "k is encrypted.*openssl pkey -in k "},
		{"DER certificate", certDER, key, "c is in DER.*openssl x509"},
		{"DER key", cert, keyDER, "k is in DER.*openssl pkey"},
		{"other DER", cert, certDER, "k is in DER, and is encrypted or not a private key"},
		{"PKCS#12 certificate", pfx, pfx, "c is a PKCS#12.*-nokeys"},
		{"PKCS#12 key", cert, pfx, "k is a PKCS#12.*-nocerts"},
		{"JKS", "\xfe\xed\xfe\xed\x00", key, "c is a Java key store"},
		{"PKCS#7", block("PKCS7", "noise"), key, "c is a PKCS#7"},
		{"swapped", key, cert, "swap them"},
		{"mismatched", cert, block("PRIVATE KEY", otherKey), "k is not the key of c"},
		{"chain in reverse", block("CERTIFICATE", otherCert) + cert, key, "k belongs to certificate 2 in c"},
		{"empty certificate", "", key, "c is empty"},
		{"empty key", cert, "\ufeff\r\n", "k is empty"},
		{"request", block("CERTIFICATE REQUEST", "noise"), key, `c holds a "CERTIFICATE REQUEST" instead of a certificate`},
		{"certificate twice", cert, cert, `k holds a "CERTIFICATE" instead of a private key`},
		{"SSH", cert, block("OPENSSH PRIVATE KEY", "noise"), "k is an SSH key"},
		{"cut short", cert[:100], key, "c is damaged"},
		{"damaged key", cert, block("PRIVATE KEY", keyDER[:50]), "k is damaged"},
		{"damaged certificate", block("CERTIFICATE", certDER[:50]), key, "c holds a certificate that cannot be parsed"},
		{"from JSON", cert, strings.ReplaceAll(key, "\n", `\n`), "k has .n in place of line breaks"},
		{"UTF-16 without BOM", utf16(cert, unicode.IgnoreBOM), key, "c is in UTF-16"},
		{"base64", base64.StdEncoding.EncodeToString([]byte(cert)), key, "c is encoded in base64"},
		{"no BEGIN line", cert, base64.StdEncoding.EncodeToString([]byte(keyDER)), "k lacks the -----BEGIN"},
		{"text", "hello", key, "c is not in PEM"},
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
		{"empty", "", 0, 0, "ca is empty"},
		{"DER", first, 0, 0, "ca is in DER"},
		{"a key", block("PRIVATE KEY", key), 0, 0, "instead of a certificate"},
	} {
		write(t, "ca", tt.content)
		f := must(Read("ca"))
		_, err := f.Pool()
		if len(f.certificates()) != tt.usable || f.Unreadable() != tt.unusable || (err == nil) != (tt.want == "") || err != nil && !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: got %d usable, %d unusable, %v; want %d, %d, %q", tt.name, len(f.certificates()), f.Unreadable(), err, tt.usable, tt.unusable, tt.want)
		}
	}
}
