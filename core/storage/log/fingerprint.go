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

// ResidueOf returns a fingerprint of what compaction never takes from the last batch of a log: the latest value of each key,
// or the largest timestamp if there is no value. It needs the whole batch, and returns zero if that cannot be read.
func ResidueOf(b record.Batch) Fingerprint {
	var records []record.Record
	latest := map[string]int64{}
	for r, err := range b.Records(record.DefaultDecompressLimits()) {
		if err != nil {
			return 0
		}
		records = append(records, r)
		latest[string(r.Key)] = r.Offset
	}
	residue := record.NewBuilder()
	for _, r := range records {
		if !b.IsControl() && r.Key != nil && r.Value != nil && latest[string(r.Key)] == r.Offset {
			residue.Add(r.Timestamp, r.Key, r.Value, r.Headers...)
		}
	}
	if residue.Count() == 0 {
		residue.Add(b.MaxTimestamp(), nil, nil)
	}
	return Fingerprint(record.Batch(residue.Bytes()).CRC())
}

// Differs reports whether two fingerprints are known to come from different batches.
func (f Fingerprint) Differs(other Fingerprint) bool { return f != 0 && other != 0 && f != other }

// Equals reports whether two fingerprints are known to come from the same batch.
func (f Fingerprint) Equals(other Fingerprint) bool { return f != 0 && f == other }
