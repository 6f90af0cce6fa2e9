// Package pemfile reads certificates and private keys as people save them. Errors name the file and
// say what is expected. They never contain the content of a key.
package pemfile

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"regexp"

	"github.com/quorate/quorate/core/parse"
)

const (
	// maxBytes limits the size of a file; a CA bundle is a few hundred kilobytes.
	maxBytes = 4 << 20

	begin            = "-----BEGIN "
	certificateBlock = "CERTIFICATE"
)

// File is a file that should be in PEM.
type File struct {
	Path    string
	Content []byte
}

// Read reads a file, and converts text to the form that package pem accepts.
func Read(path string) (File, error) {
	content, err := parse.ReadTextFile(path, maxBytes)
	if err != nil {
		return File{}, err
	}
	return File{Path: path, Content: normalize(content)}, nil
}

// indentation matches what precedes a line that was pasted from YAML, or that began a file of its
// own before several were concatenated.
var indentation = regexp.MustCompile(`(?m)^[ \t\x{feff}]+`)

// normalize undoes what editors and cat do to PEM files.
func normalize(text []byte) []byte {
	for _, joint := range []string{"-----" + begin, "-----\ufeff" + begin} { // the first file had no final line break
		text = bytes.ReplaceAll(text, []byte(joint), []byte("-----\n"+begin))
	}
	return indentation.ReplaceAll(text, nil)
}

// ReadPair reads a certificate chain and its private key.
func ReadPair(certPath, keyPath string) (tls.Certificate, error) {
	cert, err := Read(certPath)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := Read(keyPath)
	if err != nil {
		return tls.Certificate{}, err
	}
	return Pair(cert, key)
}

// Pair parses a certificate chain and its private key.
func Pair(cert, key File) (tls.Certificate, error) {
	pair, err := tls.X509KeyPair(cert.Content, key.Content)
	if err != nil {
		return pair, fmt.Errorf("%w: expected a PEM certificate at the top of %s, and its unencrypted PEM key in %s", err, cert.Path, key.Path)
	}
	return pair, nil
}

// Pool parses the certificates of authorities. It fails if there is none; see also Unreadable.
func (f File) Pool() (*x509.CertPool, error) {
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(f.Content) {
		return nil, fmt.Errorf("the CA file holds no PEM certificate: expected at least one in %s", f.Path)
	}
	return pool, nil
}

// Certificates returns the certificates that can be parsed, in the file's order.
func (f File) Certificates() (all []*x509.Certificate) {
	for b, rest := pem.Decode(f.Content); b != nil; b, rest = pem.Decode(rest) {
		if cert, err := x509.ParseCertificate(b.Bytes); b.Type == certificateBlock && err == nil {
			all = append(all, cert)
		}
	}
	return all
}

// Unreadable returns the number of damaged certificates, which Pool leaves out.
func (f File) Unreadable() int {
	return bytes.Count(f.Content, []byte(begin+certificateBlock+"-----")) - len(f.Certificates())
}
