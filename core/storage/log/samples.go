package log

import (
	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/protocol/record"
)

// A Sample is the fingerprint of the batch that holds an offset in a leader epoch. Two logs that have used the epoch for
// different records have different samples.
type Sample struct {
	Epoch  int32
	Offset int64
	// Last marks the last offset of this log or of the other. Only such a sample gets a Residue.
	Last        bool        `json:",omitempty"`
	Fingerprint Fingerprint `json:",omitempty"`
	Residue     Fingerprint `json:",omitempty"`
}

// IsIn reports whether b has the sample's epoch and offset.
func (s Sample) IsIn(b record.Batch) bool {
	return b.LeaderEpoch() == s.Epoch && b.BaseOffset() <= s.Offset && s.Offset <= b.LastOffset()
}

// Matches reports whether two samples are known to come from the same batch.
func (s Sample) Matches(other Sample) bool {
	if s.Fingerprint != 0 && other.Fingerprint != 0 { // a residue may be no more than a timestamp
		return s.Fingerprint == other.Fingerprint
	}
	return s.Residue.Equals(other.Residue)
}

// Take sets the fingerprints if b has the sample's epoch and offset. A header is enough, except for the last sample.
func (s *Sample) Take(b record.Batch) {
	if !s.IsIn(b) {
		return
	}
	s.Fingerprint = FingerprintOf(b)
	if s.Last {
		s.Residue = ResidueOf(b)
	}
}

// ReadSamples takes the samples that it finds in a log that is not open, without changing it.
func ReadSamples(fsys disk.FS, dir string, samples []Sample) error {
	headers, err := newHeaderReader(fsys, dir)
	if err != nil {
		return err
	}
	for i, s := range samples {
		headers.withRecords = s.Last
		headers.visit(s.Offset, s.Offset+1, samples[i].Take)
	}
	return nil
}
