package kit

import (
	"errors"
	"time"

	"github.com/quorate/quorate/consensus/consensustest/certificate"
)

// Certificate records that one version of a backend passed.
type Certificate = certificate.Certificate

// ErrNoCertificate is returned when the certificate file does not exist.
var ErrNoCertificate = certificate.ErrMissing

// CertificatePath is [certificate.Path].
func CertificatePath(executable, backend string) string { return certificate.Path(executable, backend) }

// ReadCertificate is [certificate.Read].
func ReadCertificate(path, backend, sha256 string) (Certificate, error) {
	return certificate.Read(path, backend, sha256)
}

// Certificate returns the certificate that the report earns. It fails unless every case of the level was selected and
// all runnable cases passed. The certificate's level is lower than the report's if the backend supports too few
// replicas for that level.
func (r *Report) Certificate() (Certificate, error) {
	switch {
	case r.Partial:
		return Certificate{}, errors.New("not every case of the level was run")
	case !r.Passed():
		return Certificate{}, errors.New("not every case passed")
	}
	level := r.Level
	var notRun []string
	for _, one := range r.Results {
		switch {
		case one.Skipped == "":
		case one.Case.Nodes > r.Members:
			level = min(level, one.Case.Level-1) // the highest level for a single-node backend
		default:
			notRun = append(notRun, one.Case.String()+": "+one.Skipped)
		}
	}
	durability := certificate.DurabilityJudged
	if why := r.diskNotSeen("S1"); why != "" {
		durability = "not judged: " + why
	}
	return Certificate{
		Durability: durability, Carried: r.Carried(), Topics: r.CarriesTopics(), NotOffered: r.notOffered(),
		Backend: r.Backend, Version: r.Version, SHA256: r.SHA256, Contract: r.Contract,
		Level: level, Quick: r.Quick, Seed: r.Seed, Date: r.Finished.UTC().Format(time.RFC3339), NotRun: notRun,
	}, nil
}
