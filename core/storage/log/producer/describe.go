package producer

import (
	"slices"
)

// Info describes one idempotent producer.
type Info struct {
	ID               int64
	Epoch            int16
	LastSequence     int32 // -1 if it has written nothing in this epoch
	LastOffset       int64 // last offset of its last batch, or -1
	LastTimestamp    int64 // timestamp of its last batch, in milliseconds
	CoordinatorEpoch int32 // highest coordinator epoch in its markers, or -1
	CurrentTxnFirst  int64 // first offset of its open transaction, or -1
}

// Describe returns all known producers, sorted by ID.
func (ps *State) Describe() []Info {
	all := make([]Info, 0, len(ps.known))
	for _, p := range ps.known {
		all = append(all, Info{
			ID: p.id, Epoch: p.epoch, LastSequence: p.lastSequence(), LastOffset: p.lastOffset(),
			LastTimestamp: p.timestamp, CoordinatorEpoch: p.coordinatorEpoch, CurrentTxnFirst: p.txnFirst,
		})
	}
	return all
}

// Batches returns the remembered batches of a producer, oldest first.
func (ps *State) Batches(id int64) []Batch {
	if p := ps.known.get(id); p != nil {
		return slices.Clone(p.batches[:p.n])
	}
	return nil
}

// InTransaction reports whether a producer has an open transaction in the given epoch.
func (ps *State) InTransaction(id int64, epoch int16) bool {
	p := ps.known.get(id)
	return p != nil && p.txnFirst >= 0 && p.epoch == epoch
}

// LastOffsets maps each producer to the last offset of its last batch below the high watermark: -1 if
// it has no batches, UnknownOffset if all remembered batches are above.
func (ps *State) LastOffsets(highWatermark int64) map[int64]int64 {
	last := make(map[int64]int64, len(ps.known))
	for _, p := range ps.known {
		last[p.id] = p.lastBefore(highWatermark)
	}
	return last
}

// openTransactions returns the first offsets of the transactions that are open.
func (ps *State) openTransactions() (first []int64) {
	for _, p := range ps.known {
		if p.txnFirst >= 0 {
			first = append(first, p.txnFirst)
		}
	}
	return first
}
