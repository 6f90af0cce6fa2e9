package conformance

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/consensus/consensustest/conformance/certificate"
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
	// Bridge names the release and the format that ran a program which speaks lines. SHA256 covers only that program.
	Bridge string `json:"bridge,omitempty"`
	// KitVersion is the Version of the kit that wrote the certificate. It is 0 in those of version 1.
	KitVersion int `json:"kit_version,omitempty"`
	// Durability is "judged", or the reason why it was not. It is empty in certificates from earlier versions, which
	// did not check durability.
	Durability string `json:"durability,omitempty"`
	// Carried holds the largest sizes that the backend handled.
	Carried Carried `json:"carried,omitzero"`
	// NotRun lists the cases of the level that could not be run, with the reason.
	NotRun []string `json:"not_run,omitempty"`
	// NotApplicable lists the cases of the level that have no meaning for a backend on an external store, with the reason.
	NotApplicable []string `json:"not_applicable,omitempty"`
	// NotOffered names the optional capabilities whose cases were not run because the backend does not claim them.
	NotOffered []string `json:"not_offered,omitempty"`
	// NotShown lists what the certificate does not show; see Report.NotShown.
	NotShown []string `json:"not_shown,omitempty"`
	// Topics is zero in certificates from earlier versions; see CarriesTopics.
	Topics TopicsVerdict `json:"topics,omitzero"`
}

// Certificate returns the certificate that the report earns. It fails unless every case of the level was selected, all
// runnable cases passed, and all could be set up. The certificate's level is lower than the report's if the backend
// supports too few replicas for that level.
func (r *Report) Certificate() (Certificate, error) {
	switch {
	case r.Incomplete():
		first := r.decisive()[slices.IndexFunc(r.decisive(), Result.wasNotSetUp)]
		return Certificate{}, fmt.Errorf("the case %q was not run: %s", first.Case, first.Skipped)
	case r.Partial:
		return Certificate{}, errors.New("not every case of the level was run")
	case !r.Passed():
		return Certificate{}, errors.New("not every case passed")
	}
	var notRun, inapplicable []string
	for _, one := range r.Results {
		if one.NotApplicable() {
			inapplicable = append(inapplicable, one.Case.String()+": "+strings.TrimPrefix(one.Skipped, notApplicable))
		} else if one.Skipped != "" && one.Case.Nodes <= r.Members { // the others lower the level
			notRun = append(notRun, one.Case.String()+": "+one.Skipped)
		}
	}
	durability := certificate.DurabilityJudged
	if r.onStore() {
		durability = certificate.DurabilityOfStore
	} else if why := r.diskNotSeen("S1"); why != "" {
		durability = "not judged: " + why
	}
	return Certificate{
		Durability: durability, Carried: r.Carried(), Topics: r.CarriesTopics(), NotOffered: r.notOffered(),
		Backend: r.Backend, Version: r.Version, SHA256: r.SHA256, Contract: r.Contract,
		KitVersion: Version, NotShown: r.NotShown(), NotApplicable: inapplicable,
		Level: r.levelReached(), Quick: r.Quick, Seed: r.Seed, Date: r.Finished.UTC().Format(time.RFC3339), NotRun: notRun,
	}, nil
}

// CertificatePath returns the path of a backend's certificate, next to its executable.
func CertificatePath(executable, backend string) string {
	return certificate.Path(executable, backend)
}

// ErrNoCertificate is returned when the certificate file does not exist.
var ErrNoCertificate = certificate.ErrMissing

// ReadCertificate reads the certificate at path and checks it against the given backend and executable checksum. It
// returns ErrNoCertificate if the file does not exist, and describes the mismatch if the certificate is for another
// version or backend.
func ReadCertificate(path, backend, sha256 string) (Certificate, error) {
	var c Certificate
	if err := certificate.Read(path, backend, sha256, &c); err != nil {
		return Certificate{}, err
	}
	return c, nil
}

// Durable reports whether the certificate covers durability: that the backend neither
// answers nor delivers before a sync.
func (c Certificate) Durable() bool { return c.Durability == certificate.DurabilityJudged }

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
