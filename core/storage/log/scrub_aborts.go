package log

import (
	"errors"

	"github.com/quorate/quorate/protocol/record"
)

// maxAudited limits the open transactions that an abortAudit follows.
const maxAudited = 10_000

// An abortAudit notices entries that are missing from a transaction index, which no read can. It holds the producers
// whose transactions a scrub has seen begin.
type abortAudit map[int64]bool

// check follows the header b of a batch in s, and has the index rebuilt if it lacks an abort.
func (open abortAudit) check(r *reader, s *segment, b record.Batch, at int64) error {
	id := b.ProducerID()
	if !b.IsControl() {
		if b.IsTransactional() && len(open) < maxAudited {
			open[id] = true
		}
		return nil
	}
	if !open[id] || r.pub.replay.Load() != nil {
		return nil
	}
	delete(open, id)
	v, listed := r.pub.view.Load(), false
	marker, err := s.readBatch(b, at)
	if err == nil && isAbort(marker) {
		_, err = s.txns.each(b.LastOffset(), func(a AbortedTransaction) bool {
			listed = a.Last == b.LastOffset() && a.ProducerID == id
			return true
		})
		if err == nil && !listed || errors.Is(err, errTxnEntry) {
			err = r.writer.repairTxnIndex(v, s)
		}
	}
	if err != nil && (isDamage(err) || r.removed(s)) {
		return nil // damaged batches are for the walk to report
	}
	return err
}
