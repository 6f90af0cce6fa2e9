// Package certificate finds and checks the file in which the conformance kit records that a backend has passed, for
// programs that do not run the kit. The type Certificate of package conformance lists the file's fields.
package certificate

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
)

// DurabilityJudged is the durability field of a certificate that covers durability.
const DurabilityJudged = "judged"

// DurabilityOfStore is the durability field of a certificate for a backend on an external store.
const DurabilityOfStore = "not judged: durability is the store's, and was not tested"

// ErrMissing is returned when the certificate file does not exist.
var ErrMissing = errors.New("there is no certificate")

// Path returns the path of a backend's certificate, next to its executable.
func Path(executable, backend string) string {
	return executable + "." + backend + ".certificate.json"
}

// Read decodes the certificate at path, as json.Unmarshal does. It fails unless the certificate is for the given
// backend and executable checksum.
func Read(path, backend, sha256 string, into any) error {
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w: %s does not exist", ErrMissing, path)
	}
	if err != nil {
		return err
	}
	var c struct {
		Backend, SHA256, Date string
		Level                 int
	}
	if err := cmp.Or(json.Unmarshal(data, into), json.Unmarshal(data, &c)); err != nil {
		return fmt.Errorf("%s is not a certificate: %w", path, err)
	}
	switch {
	case c.Level < 1 || c.Level > 4 || len(c.SHA256) != 64:
		return fmt.Errorf("%s is not a certificate: it has no level or no checksum", path)
	case c.Backend != backend:
		return fmt.Errorf("%s is the certificate of %s, not of %s", path, c.Backend, backend)
	case c.SHA256 != sha256:
		return fmt.Errorf("%s is the certificate (dated %s) of another executable: it has SHA-256 %.12s, but this executable has %.12s", path, c.Date, c.SHA256, sha256)
	}
	return nil
}
