package pemfile

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/asn1"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"slices"
	"strings"
)

const (
	begin            = "-----BEGIN "
	certificateBlock = "CERTIFICATE"
)

// wanted is what a file should hold.
type wanted string

const (
	aCertificate wanted = "a certificate"
	aKey         wanted = "a private key"
)

func (f File) blocks() (all []*pem.Block) {
	for block, rest := pem.Decode(f.Content); block != nil; block, rest = pem.Decode(rest) {
		all = append(all, block)
	}
	return all
}

// certificates returns the certificates that can be parsed.
func (f File) certificates() (all []*pem.Block) {
	return slices.DeleteFunc(f.blocks(), func(b *pem.Block) bool { return b.Type != certificateBlock || !isCertificate(b.Bytes) })
}

// first returns the block that package tls would use, or nil.
func (f File) first(w wanted) *pem.Block {
	for _, b := range f.blocks() {
		if w == aCertificate && b.Type == certificateBlock || w == aKey && strings.HasSuffix(b.Type, "PRIVATE KEY") {
			return b
		}
	}
	return nil
}

func isCertificate(der []byte) bool {
	_, err := x509.ParseCertificate(der)
	return err == nil
}

func isKey(der []byte) bool {
	_, pkcs8 := x509.ParsePKCS8PrivateKey(der)
	_, pkcs1 := x509.ParsePKCS1PrivateKey(der)
	_, ec := x509.ParseECPrivateKey(der)
	return pkcs8 == nil || pkcs1 == nil || ec == nil
}

// explainPair says why package tls refused a pair.
func explainPair(cert, key File) string {
	leaf, private := cert.first(aCertificate), key.first(aKey)
	switch {
	case leaf == nil && private == nil && cert.first(aKey) != nil && key.first(aCertificate) != nil:
		return fmt.Sprintf("%s holds the key and %s the certificate; swap them", cert.Path, key.Path)
	case leaf == nil || !isCertificate(leaf.Bytes):
		return cert.explain(aCertificate)
	case private == nil || !isKey(private.Bytes):
		return key.explain(aKey)
	}
	for i, other := range cert.certificates() {
		if _, err := tls.X509KeyPair(pem.EncodeToMemory(other), key.Content); err == nil {
			return fmt.Sprintf("%s belongs to certificate %d in %s; move that certificate to the top of the file", key.Path, i+1, cert.Path)
		}
	}
	return fmt.Sprintf("%s is not the key of %s; use the key that the certificate was issued for", key.Path, cert.Path)
}

// explain says why the file does not provide what is wanted.
func (f File) explain(w wanted) string {
	if bytes.Contains(f.Content, []byte(begin)) {
		return f.Path + " " + f.explainText(w)
	}
	return f.Path + " " + f.explainOther(w)
}

// explainText is for a file that has a BEGIN line.
func (f File) explainText(w wanted) string {
	blocks := f.blocks()
	has := func(kind string) bool {
		return slices.ContainsFunc(blocks, func(b *pem.Block) bool { return b.Type == kind })
	}
	switch own := f.first(w); {
	case own != nil && w == aKey && (own.Type == "ENCRYPTED PRIVATE KEY" || strings.Contains(own.Headers["Proc-Type"], "ENCRYPTED")):
		return "is encrypted with a passphrase, which is not supported; decrypt it with: openssl pkey -in " + f.Path + " -out decrypted.key"
	case own != nil && own.Type == "OPENSSH PRIVATE KEY":
		return "is an SSH key; use the key that the certificate was issued for"
	case own != nil && w == aKey:
		return "is damaged, or of an unsupported type; use an RSA, ECDSA (P-256, P-384, P-521) or Ed25519 key"
	case own != nil:
		_, err := x509.ParseCertificate(own.Bytes)
		return fmt.Sprintf("holds a certificate that cannot be parsed (%v); copy or issue it again", err)
	case bytes.Contains(f.Content, []byte(`-----\n`)):
		return `has \n in place of line breaks; replace each with a line break`
	case len(blocks) < bytes.Count(f.Content, []byte(begin)):
		return "is damaged: it is cut short, has lost its line breaks, or has stray characters; copy it again"
	case w == aCertificate && has("PKCS7"):
		return "is a PKCS#7 bundle; convert it with: openssl pkcs7 -print_certs -in " + f.Path + " -out cert.pem"
	case w == aCertificate && has("TRUSTED CERTIFICATE"):
		return "is in OpenSSL's trusted form; convert it with: openssl x509 -in " + f.Path + " -out cert.pem"
	}
	return fmt.Sprintf("holds a %.40q instead of %s; name the file with %[2]s", blocks[0].Type, w)
}

// explainOther is for a file that is not PEM at all.
func (f File) explainOther(w wanted) string {
	decoded, _ := base64.StdEncoding.DecodeString(string(bytes.Join(bytes.Fields(f.Content), nil))) // what could be decoded is enough
	switch {
	case len(bytes.Trim(f.Content, " \t\r\n\ufeff")) == 0:
		return fmt.Sprintf("is empty; it must hold %s in PEM", w)
	case isCertificate(f.Content) && w == aCertificate:
		return "is in DER; convert it with: openssl x509 -inform DER -in " + f.Path + " -out cert.pem"
	case isKey(f.Content) && w == aKey:
		return "is in DER; convert it with: openssl pkey -inform DER -in " + f.Path + " -out key.pem"
	case isPKCS12(f.Content) && w == aKey:
		return "is a PKCS#12 key store; extract the key with: openssl pkcs12 -in " + f.Path + " -nocerts -nodes -out key.pem"
	case isPKCS12(f.Content):
		return "is a PKCS#12 key store; extract the certificates with: openssl pkcs12 -in " + f.Path + " -nokeys -out cert.pem, and the key with -nocerts -nodes"
	case bytes.HasPrefix(f.Content, []byte("\xfe\xed\xfe\xed")), bytes.HasPrefix(f.Content, []byte("\xce\xce\xce\xce")):
		return "is a Java key store; convert it with keytool -importkeystore -deststoretype PKCS12, and then to PEM with openssl pkcs12"
	case bytes.Contains(bytes.ReplaceAll(f.Content, []byte{0}, nil), []byte(begin)):
		return "is in UTF-16 without a byte order mark, or in UTF-32; save it as UTF-8"
	case bytes.Contains(decoded, []byte(begin)):
		return "is encoded in base64, as in a Kubernetes secret; decode it with: base64 -d " + f.Path
	case isCertificate(decoded) || isKey(decoded):
		return "lacks the -----BEGIN and -----END lines; copy it again with them"
	case isDER(f.Content):
		return fmt.Sprintf("is in DER, and is encrypted or not %s; convert it to unencrypted PEM with openssl, or name another file", w)
	}
	return fmt.Sprintf("is not in PEM; it must hold %s between -----BEGIN and -----END lines", w)
}

func isDER(content []byte) bool {
	var value asn1.RawValue
	rest, err := asn1.Unmarshal(content, &value)
	return err == nil && len(rest) == 0 && value.Tag == asn1.TagSequence
}

// isPKCS12 looks for the start of a PFX (RFC 7292): a sequence, then version 3. Package asn1 would
// refuse the indefinite lengths that some tools write.
func isPKCS12(content []byte) bool {
	if len(content) < 2 || content[0] != 0x30 {
		return false
	}
	header := 2
	if content[1] > 0x80 {
		header += int(content[1] - 0x80)
	}
	return bytes.HasPrefix(content[min(header, len(content)):], []byte{2, 1, 3, 0x30})
}
