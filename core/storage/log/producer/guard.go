package producer

import (
	"time"

	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/record"
)

// TransactionGuard supplies what sequence numbers cannot: whether a batch or marker belongs to the
// producer's current transaction or was delayed from an earlier one.
type TransactionGuard struct {
	// Verified is when the broker started the request in which the coordinator confirmed that the
	// partition is part of the transaction. It is zero if the transaction already had records here.
	// Markers ignore it.
	Verified time.Time
	// Bumped is set if the transaction's marker starts a new epoch of its producer (KIP-890). Once the
	// producer has written in that epoch, the marker is a late copy.
	Bumped bool
	// Overtakes is set if an earlier batch of the producer may still be retried. It matters for an
	// unknown producer, which could otherwise start at any sequence.
	Overtakes bool
	// Only restricts a marker to the transaction that begins at this offset. It may be nil.
	Only *int64
}

// check returns an error if b, whose marker is m, is too late. p is nil for an unknown producer.
func (g *TransactionGuard) check(p *entry, b record.Batch, m Marker) error {
	switch {
	case g == nil:
		return nil
	case m.ok:
		if g.Only != nil && (p == nil || p.txnFirst != *g.Only) {
			return protocol.Errorf(protocol.InvalidTxnState, "the transaction of producer %d at offset %d has ended", b.ProducerID(), *g.Only)
		}
		if g.Bumped && p != nil && p.txnFirst >= 0 && b.ProducerEpoch() <= p.epoch {
			return protocol.Errorf(protocol.InvalidProducerEpoch, "producer %d has begun another transaction in epoch %d", p.id, p.epoch)
		}
		return nil
	case !b.IsTransactional() || p != nil && p.txnFirst >= 0 && p.epoch == b.ProducerEpoch():
		return nil
	case g.Overtakes && p == nil:
		return protocol.Errorf(protocol.OutOfOrderSequenceNumber, "producer %d sent sequence %d ahead of an earlier batch", b.ProducerID(), b.BaseSequence())
	case g.Bumped:
		return nil // the marker of this transaction would have fenced the epoch
	case g.Verified.IsZero() || p != nil && !p.ended.Before(g.Verified):
		return protocol.Errorf(protocol.InvalidTxnState, "the transaction of producer %d has ended", b.ProducerID())
	}
	return nil
}
