package plugincatalog

import (
	"errors"

	"github.com/quorate/quorate/consensus/consensustest/conformance"
)

// Conformance is what is known about a plugin without running the conformance kit.
type Conformance struct {
	// Certificate is the one next to the plugin's executable. Its Level is 0 if there is no valid one.
	Certificate conformance.Certificate
	// Problem says why an existing certificate does not count.
	Problem string
	// Topics is "no" if the plugin's description rules topics out, and otherwise the certificate's verdict.
	Topics conformance.TopicsVerdict
}

// Conformance reads the plugin's certificate.
func (p Plugin) Conformance() Conformance {
	certificate, err := conformance.ReadCertificate(conformance.CertificatePath(p.Executable, p.Name), p.Name, p.SHA256)
	c := Conformance{Certificate: certificate, Topics: certificate.CarriesTopics()}
	if err != nil && !errors.Is(err, conformance.ErrNoCertificate) {
		c.Problem = err.Error()
	}
	switch {
	case p.UnfitForTopics != "":
		c.Topics = conformance.TopicsVerdict{Answer: conformance.TopicsNo, Why: p.UnfitForTopics}
	case err != nil:
		c.Topics = conformance.TopicsVerdict{Answer: conformance.TopicsNotJudged, Why: "its description allows topics, but it has no certificate"}
	}
	return c
}

// Level formats the certified level for tables, or returns "-" if there is none.
func (c Conformance) Level() string {
	if c.Certificate.Level == 0 {
		return "-"
	}
	return c.Certificate.Grade()
}
