package log

import "github.com/quorate/quorate/protocol/record"

// A Fingerprint tells apart the batches that two leaders of the same epoch have written at one offset. Zero is unknown.
type Fingerprint uint32

// FingerprintOf needs only a batch's header. It returns zero for a batch that compaction or a repair has rewritten, because
// replicas do that independently.
func FingerprintOf(b record.Batch) Fingerprint {
	_, hasHorizon := b.DeleteHorizon()
	if hasHorizon || b.Count() != b.LastOffsetDelta()+1 {
		return 0
	}
	return Fingerprint(b.CRC())
}

// Differs reports whether two fingerprints are known to come from different batches.
func (f Fingerprint) Differs(other Fingerprint) bool { return f != 0 && other != 0 && f != other }

// Equals reports whether two fingerprints are known to come from the same batch.
func (f Fingerprint) Equals(other Fingerprint) bool { return f != 0 && f == other }
