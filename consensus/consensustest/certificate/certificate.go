// Package certificate reads and writes the file in which the conformance kit records that a backend has passed.
package certificate

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// Certificate records that one version of a backend passed. It is not signed, so it is only as trustworthy as its
// source.
type Certificate struct {
	Backend  string `json:"backend"`
	Version  string `json:"version"`
	SHA256   string `json:"sha256"` // checksum of the tested executable
	Contract string `json:"contract"`
	Level    int    `json:"level"`
	Quick    bool   `json:"quick"`
	Seed     uint64 `json:"seed"`
	Date     string `json:"date"` // RFC 3339
	// Durability is "judged", or the reason why it was not. It is empty in certificates from earlier versions, which
	// did not check durability.
	Durability string `json:"durability,omitempty"`
	// Carried holds the largest sizes that the backend handled.
	Carried Carried `json:"carried,omitzero"`
	// NotRun lists the cases of the level that could not be run, with the reason.
	NotRun []string `json:"not_run,omitempty"`
	// NotOffered names the optional capabilities whose cases were not run because the backend does not claim them.
	NotOffered []string `json:"not_offered,omitempty"`
	// Topics is zero in certificates from earlier versions; see CarriesTopics.
	Topics TopicsVerdict `json:"topics,omitzero"`
}

// Path returns the path of a backend's certificate, next to its executable.
func Path(executable, backend string) string {
	return executable + "." + backend + ".certificate.json"
}

// ErrMissing is returned when the certificate file does not exist.
var ErrMissing = errors.New("there is no certificate")

// Read reads the certificate at path and checks it against the given backend and executable checksum. It
// returns ErrMissing if the file does not exist, and describes the mismatch if the certificate is for another
// version or backend.
func Read(path, backend, sha256 string) (Certificate, error) {
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return Certificate{}, fmt.Errorf("%w: %s does not exist", ErrMissing, path)
	}
	if err != nil {
		return Certificate{}, err
	}
	var c Certificate
	if err := json.Unmarshal(data, &c); err != nil {
		return Certificate{}, fmt.Errorf("%s is not a certificate: %w", path, err)
	}
	switch {
	case c.Level < 1 || c.Level > 4 || len(c.SHA256) != 64:
		return Certificate{}, fmt.Errorf("%s is not a certificate: it has no level or no checksum", path)
	case c.Backend != backend:
		return Certificate{}, fmt.Errorf("%s is the certificate of %s, not of %s", path, c.Backend, backend)
	case c.SHA256 != sha256:
		return Certificate{}, fmt.Errorf("%s is the certificate (dated %s) of another executable: it has SHA-256 %.12s, but this executable has %.12s", path, c.Date, c.SHA256, sha256)
	}
	return c, nil
}

// DurabilityJudged is the Durability of a certificate that covers durability.
const DurabilityJudged = "judged"

// Durable reports whether the certificate covers durability: that the backend neither
// answers nor delivers before a sync.
func (c Certificate) Durable() bool { return c.Durability == DurabilityJudged }

// Grade formats the level for tables.
func (c Certificate) Grade() string {
	if c.Quick {
		return fmt.Sprintf("%d (quick)", c.Level)
	}
	return fmt.Sprint(c.Level)
}

// Write atomically writes the certificate to a file.
func (c Certificate) Write(path string) error {
	data, err := json.MarshalIndent(c, "", "  ")
	if err != nil {
		return err
	}
	draft, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".*.tmp")
	if err != nil {
		return err
	}
	_, err = draft.Write(append(data, '\n'))
	if err = errors.Join(err, draft.Chmod(0o644), draft.Close()); err == nil {
		err = os.Rename(draft.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(draft.Name()))
	}
	return nil
}

// Carried holds the largest sizes that a backend handled in cases it passed. These are observed values; the declared
// limits are in consensus.Limits.
type Carried struct {
	Members       int `json:"members,omitempty"` // peak size of one group
	Groups        int `json:"groups,omitempty"`
	ProposalBytes int `json:"proposal_bytes,omitempty"`
	SnapshotBytes int `json:"snapshot_bytes,omitempty"`
}
