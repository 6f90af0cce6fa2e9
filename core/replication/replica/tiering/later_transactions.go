package tiering

import (
	"context"
	"iter"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/log/producer"
	"github.com/quorate/quorate/core/storage/remotelog"
	"github.com/quorate/quorate/protocol/record"
)

// endsAtBackup reports whether the log comes from a backup, and so ends at the same moment as the other partitions and the
// coordinators. It is false on an empty disk and after the loss of most nodes, when the store has all that is left.
func (t *turn) endsAtBackup(head *remotelog.Trailer) bool {
	return head.Birth >= t.birth && t.replica.Log.End() >= t.pointer.End && !t.isSurvivor()
}

// isSurvivor reports whether at least half of the brokers are missing after a recovery. After a restore, fenced brokers are
// only starting. A restore is recognized by having cleared the brokers' directory ids.
func (t *turn) isSurvivor() bool {
	fenced, all := 0, 0
	for b := range t.img.Brokers() {
		all++
		if b.Fenced {
			fenced++
		}
	}
	before := t.ownership.predecessor.Load()
	return 2*fenced >= all && before != nil && before.Directory != metadata.UUID{}
}

// transactionLimit returns how far the pointer may move without including a transaction from after the backup. Such a
// transaction is unsafe: its other partitions may not have uploaded their part, and its consumer offsets are gone.
func (h *history) transactionLimit(ctx context.Context, head *remotelog.Trailer) (int64, error) {
	const none = int64(math.MaxInt64)
	if !h.endsAtBackup(head) {
		return none, nil
	}
	from, unread := h.replica.Log.End(), none
	for _, l := range h.lines {
		if l.End <= from {
			continue
		}
		found, err := false, l.lost
		if err == nil {
			found, err = h.hasTransaction(ctx, l.Entry, from)
		}
		switch {
		case isLost(err):
			unread = min(unread, l.Base)
		case err != nil:
			return 0, err
		case found:
			return max(from, min(unread, l.Base)), nil
		}
	}
	return none, nil
}

// hasTransaction reports whether a chunk has a transactional batch at or after from. It skips the download if the trailer
// shows that no producer has used transactions.
func (t *turn) hasTransaction(ctx context.Context, e remotelog.Entry, from int64) (bool, error) {
	trailer, err := t.loadTrailer(ctx, e.Ref)
	if err != nil {
		return false, err
	}
	if len(trailer.Producers) > 0 {
		if producers, err := transactionalIn(trailer, t.now); len(producers) == 0 {
			return false, err
		}
	}
	for b, err := range t.batchesIn(ctx, trailer, from, e.End) {
		if err != nil || b.IsTransactional() {
			return err == nil, err
		}
	}
	return false, nil
}

// transactionalIn returns the producers at a chunk's end that have used transactions.
func transactionalIn(t *remotelog.Trailer, now time.Time) ([]producer.Info, error) {
	if len(t.Producers) == 0 {
		return nil, nil
	}
	state, err := producersOf(t, now)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(state.Describe(), func(p producer.Info) bool { return p.CurrentTxnFirst < 0 && p.CoordinatorEpoch < 0 }), nil
}

// beyondCut returns the committed transactions that must be aborted because they may be incomplete in other partitions. It
// applies only if a restore has found this partition on no disk.
func (h *history) beyondCut(ctx context.Context, head *remotelog.Trailer) ([]producer.AbortedTransaction, error) {
	producers, err := transactionalIn(head, h.now)
	if len(producers) == 0 || head.Birth >= h.birth || !h.restored() {
		return nil, err
	}
	c, err := h.cuts.find(ctx, h.pointer.Era, h.birth)
	if err != nil {
		return nil, err
	}
	first := slices.IndexFunc(h.lines, func(l line) bool { return l.MaxTime > c.earliest() })
	if first < 0 {
		return nil, nil
	}
	s := commitScan{cut: c, open: map[int64]int64{}}
	for i := max(0, first-1); i < len(h.lines); i++ {
		t, err := h.loadTrailer(ctx, h.lines[i].Ref)
		if err == nil && i < first {
			err = s.resume(t, h.now)
		} else if err == nil {
			err = s.read(h.batchesIn(ctx, t, h.lines[i].Base, h.lines[i].End))
		}
		if err != nil && !isLost(err) { // readers stop at a lost chunk
			return nil, err
		}
	}
	return s.beyond, nil
}

// A commitScan collects the committed transactions that a cut does not include.
type commitScan struct {
	cut    *cut
	open   map[int64]int64 // first offsets, by producer
	beyond []producer.AbortedTransaction
}

// resume lets the scan begin after a chunk.
func (s *commitScan) resume(t *remotelog.Trailer, now time.Time) error {
	producers, err := transactionalIn(t, now)
	for _, p := range producers {
		if p.CurrentTxnFirst >= 0 {
			s.open[p.ID] = p.CurrentTxnFirst
		}
	}
	return err
}

func (s *commitScan) read(batches iter.Seq2[record.Batch, error]) error {
	for b, err := range batches {
		if err != nil {
			return err
		}
		m, ends, err := b.Marker()
		first, open := s.open[b.ProducerID()]
		switch {
		case err != nil:
			return err
		case !open && b.IsTransactional() && !b.IsControl():
			s.open[b.ProducerID()] = b.BaseOffset()
		case open && ends:
			delete(s.open, b.ProducerID())
			if m.Type == record.Commit && !s.cut.includes(b) {
				stable := slices.Min(slices.AppendSeq([]int64{b.BaseOffset() + 1}, maps.Values(s.open)))
				s.beyond = append(s.beyond, producer.AbortedTransaction{ProducerID: b.ProducerID(), First: first, Last: b.BaseOffset(), LastStable: stable})
			}
		}
	}
	return nil
}
