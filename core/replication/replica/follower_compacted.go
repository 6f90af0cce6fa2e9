package replica

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/election"
	"github.com/quorate/quorate/protocol/record"
)

// noteSource maintains soleSource before a fetch's records are appended.
func (r *followerRole) noteSource(pos position) {
	switch source := r.soleSource.Load(); {
	case r.log.Start() == pos.offset:
		r.soleSource.Store(new(pos.leader))
	case source != nil && *source != pos.leader:
		r.soleSource.Store(nil)
	}
}

// mayMissTombstone reports whether the log may have a value whose tombstone the leader has already removed, or a transaction
// whose marker it has.
//
// The other replicas keep those only for a replica that had all records when it left the ISR. One that is new or has lost
// records can be behind a tombstone that is long gone. That is harmless if the leader has removed no record that it
// fetches, or if all its records come from this leader, which lost the value before the tombstone.
func (r *followerRole) mayMissTombstone(pos position, resp *kmsg.FetchResponseTopicPartition) bool {
	l, self := r.current(), r.host.cfg.BrokerID
	if !l.settings.compacts || l.inISR(self) || max(r.log.Start(), resp.LogStartOffset) >= pos.offset {
		return false
	}
	if source := r.soleSource.Load(); source != nil && *source == pos.leader {
		return false
	}
	isNew := slices.Contains(l.adding, self) && !slices.Contains(l.elr, self)
	if !isNew && r.host.risks.Of(r.key.dirID()) < election.Truncated {
		return false
	}
	// A replica that has reached the high watermark may be in the ISR already, and must keep its records.
	return lacksRecords(resp.RecordBatches, pos.offset, resp.HighWatermark)
}

// lacksRecords reports whether compaction has removed a record among the offsets [from, upTo) of batches.
func lacksRecords(batches []byte, from, upTo int64) bool {
	for b, err := range record.Split(batches) {
		if err != nil || from >= upTo { // copyBatches reports the error
			break
		}
		if b.BaseOffset() > from || b.Count() <= b.LastOffsetDelta() {
			return true
		}
		from = b.LastOffset() + 1
	}
	return false
}

// copyFromScratch empties a log that the leader has accepted as a prefix of its own.
func (r *followerRole) copyFromScratch(leaderStart int64) error {
	end := r.log.End()
	x := r.truncation(divergence{at: end, exact: true, leaderStart: leaderStart}, end, true)
	if err := r.discarder.check(x); err != nil {
		return err
	}
	r.logger.Info("the leader may have removed tombstones that this replica lacks; copying from scratch", "end", end)
	return r.discardAll(x)
}
