package producer

import (
	"slices"
	"time"

	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/record"
)

// maxBatches is the number of batches remembered per producer. It equals the most that a client may
// have in flight (max.in.flight.requests.per.connection).
const maxBatches = 5

// Batch is a remembered batch of an idempotent producer.
type Batch struct {
	lastSequence int32
	offsetDelta  int32
	LastOffset   int64
	Timestamp    int64 // milliseconds
}

// FirstOffset returns the offset of the batch's first record.
func (b Batch) FirstOffset() int64 { return b.LastOffset - int64(b.offsetDelta) }

func (b Batch) firstSequence() int32 {
	if b.lastSequence < b.offsetDelta { // wrapped around
		return int32(int64(b.lastSequence) - int64(b.offsetDelta) + 1<<31)
	}
	return b.lastSequence - b.offsetDelta
}

// entry is the state of one producer. Copies are independent.
type entry struct {
	id               int64
	epoch            int16
	n                int8 // number of batches
	coordinatorEpoch int32
	txnFirst         int64             // first offset of the open transaction, or -1
	timestamp        int64             // timestamp of the last batch, in milliseconds
	batches          [maxBatches]Batch // oldest first
	seen             time.Time         // when this process saw the last batch
	ended            time.Time         // when this process saw the last marker
}

// lastSequence returns the last sequence number, or record.NoSequence.
func (p *entry) lastSequence() int32 {
	if p.n == 0 {
		return record.NoSequence
	}
	return p.batches[p.n-1].lastSequence
}

func (p *entry) lastOffset() int64 {
	if p.n == 0 {
		return -1
	}
	return p.batches[p.n-1].LastOffset
}

// duplicate returns the batch that b repeats, or nil.
func (p *entry) duplicate(b record.Batch) *Batch {
	if b.ProducerEpoch() != p.epoch || b.BaseSequence() == record.NoSequence {
		return nil
	}
	first, last := b.BaseSequence(), b.LastSequence()
	for i := range p.batches[:p.n] {
		if e := &p.batches[i]; e.lastSequence == last && e.firstSequence() == first {
			return e
		}
	}
	return nil
}

// check returns an error unless b may come next. An unknown producer (p is nil) may start at any
// sequence, because its state may have expired or been deleted with its records.
//
// A marker may start a later producer epoch, which fences the old one (KIP-890). Markers from a
// replaced coordinator are refused.
func (p *entry) check(b record.Batch, m Marker) error {
	epoch, first := b.ProducerEpoch(), b.BaseSequence()
	switch {
	case p == nil:
		return nil
	case epoch < p.epoch:
		return protocol.Errorf(protocol.InvalidProducerEpoch, "producer %d has epoch %d now, not %d", p.id, p.epoch, epoch)
	case m.ok && m.CoordinatorEpoch < p.coordinatorEpoch:
		return protocol.Errorf(protocol.TransactionCoordinatorFenced,
			"marker for producer %d has coordinator epoch %d, but epoch %d has already written here", p.id, m.CoordinatorEpoch, p.coordinatorEpoch)
	case b.IsControl():
		return nil
	case first == record.NoSequence: // written by a coordinator
		return nil
	case epoch > p.epoch && first != 0:
		return protocol.Errorf(protocol.OutOfOrderSequenceNumber,
			"producer %d begins its epoch %d with sequence %d instead of 0", p.id, epoch, first)
	case epoch == p.epoch && first != record.AddSequence(p.lastSequence(), 1):
		return protocol.Errorf(protocol.OutOfOrderSequenceNumber,
			"producer %d sent sequence %d after %d", p.id, first, p.lastSequence())
	case p.txnFirst >= 0 && !b.IsTransactional():
		return protocol.Errorf(protocol.InvalidTxnState, "producer %d has an open transaction", p.id)
	}
	return nil
}

// add records batch b, which starts at offset base. It does not validate: the log is authoritative.
func (p *entry) add(b record.Batch, m Marker, base int64, now time.Time) {
	p.seen = now
	if b.IsControl() && !m.ok {
		return // other control batches do not affect the producer
	}
	p.timestamp = b.MaxTimestamp()
	if b.ProducerEpoch() != p.epoch {
		p.epoch, p.n = b.ProducerEpoch(), 0
	}
	if m.ok { // commit or abort: either ends the transaction
		p.txnFirst, p.ended = -1, now
		p.coordinatorEpoch = max(p.coordinatorEpoch, m.CoordinatorEpoch)
		return
	}
	if b.IsTransactional() && p.txnFirst < 0 {
		p.txnFirst = base
	}
	if b.BaseSequence() == record.NoSequence {
		return
	}
	if p.n == maxBatches {
		copy(p.batches[:], p.batches[1:])
		p.n--
	}
	p.batches[p.n] = Batch{
		lastSequence: b.LastSequence(),
		offsetDelta:  b.LastOffsetDelta(),
		LastOffset:   base + int64(b.LastOffsetDelta()),
		Timestamp:    b.MaxTimestamp(),
	}
	p.n++
}

// UnknownOffset means that all remembered batches of a producer are at or above the high watermark.
const UnknownOffset = -2

// lastBefore returns the last offset of the last batch below the high watermark. Later batches may be
// truncated, which would leave that batch as the producer's last trace.
func (p *entry) lastBefore(committed int64) int64 {
	for _, b := range slices.Backward(p.batches[:p.n]) {
		if b.LastOffset < committed {
			return b.LastOffset
		}
	}
	if p.n == 0 {
		return -1
	}
	return UnknownOffset
}
