package log

import (
	"errors"
	"slices"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/core/storage/log/producer"
	"github.com/quorate/quorate/protocol/record"
)

// AbortedTransactions returns the aborted transactions that overlap the offsets [from, upTo), in marker
// order. It takes no lock unless a transaction index is damaged.
func (l *Log) AbortedTransactions(from, upTo int64) ([]AbortedTransaction, error) {
	return l.reader.abortedTransactions(from, upTo)
}

func (r *reader) abortedTransactions(from, upTo int64) (found []AbortedTransaction, err error) {
	err = r.stable(func(v *view) error {
		found = found[:0]
		if err := r.checkDecided(upTo); err != nil {
			return err
		}
		for _, s := range v.segments[v.covering(from):] {
			done, err := r.eachAborted(v, s, from, upTo, func(a AbortedTransaction) bool {
				if a.First < upTo {
					found = append(found, a)
				}
				return a.LastStable >= upTo // transactions aborted later started at or after upTo
			})
			if err != nil {
				return s.corrupt(err)
			}
			if done {
				break
			}
		}
		return nil
	})
	return found, err
}

// Kafka's transaction index has no checksums, and a wrong entry would expose aborted records or hide
// committed ones. Entries found on disk are therefore compared with their batches before first use,
// and a wrong index is rebuilt from the segment.

// eachAborted is like txnIndex.each, but rebuilds a damaged index. That replaces the view, which makes stable retry.
func (r *reader) eachAborted(v *view, s *segment, from, upTo int64, f func(AbortedTransaction) bool) (done bool, err error) {
	if err = r.verifyAborted(v, s, from, upTo); err == nil {
		done, err = s.txns.each(from, f)
	}
	if errors.Is(err, errTxnEntry) {
		return true, r.writer.repairTxnIndex(v, s)
	}
	return done, err
}

// verifyAborted verifies, once, the entries of s that a search of the offsets [from, upTo) uses.
func (r *reader) verifyAborted(v *view, s *segment, from, upTo int64) error {
	x := s.txns
	loaded := x.loaded.Load()
	if loaded == 0 || x.checked.covers(0, loaded) {
		return nil
	}
	i, err := x.search(from)
	if err != nil {
		return err
	}
	// Include the previous entry: a wrong marker offset there would have misled the search.
	i = min(max(0, i-1), loaded-1)
	first := i
	for e := make([]byte, producer.AbortedSize); i < loaded; i++ {
		if e, err = x.read(e, i, i+1); err != nil {
			return err
		}
		a, err := producer.DecodeAborted(e)
		right := err == nil
		if right && !x.checked.covers(i, i+1) {
			if right, err = r.confirms(v, a); isDamage(err) {
				right = true // a damaged batch is no evidence against the entry
			} else if err != nil {
				return err
			}
		}
		if !right {
			return errTxnEntry
		}
		if a.Last >= from && a.LastStable >= upTo {
			i++
			break
		}
	}
	x.checked.add(first, i)
	return nil
}

// confirms reports whether the log matches an entry: its marker, its first batch, and the first batch
// of the oldest transaction still open at the marker. Batches removed by compaction or retention are
// not checked.
func (r *reader) confirms(v *view, a AbortedTransaction) (bool, error) {
	marker, err := r.batchAt(v, a.Last)
	if err != nil || !a.EndedBy(marker) && !isBlank(marker) {
		return false, err
	}
	first, err := r.batchAt(v, a.First)
	if err != nil || !r.mayBegin(first, a.First) || first != nil && first.BaseOffset() == a.First && first.HasProducerID() && first.ProducerID() != a.ProducerID {
		return false, err
	}
	if a.LastStable > a.Last {
		return true, nil
	}
	open, err := r.batchAt(v, a.LastStable)
	return r.mayBegin(open, a.LastStable), err
}

// isBlank reports whether Repair may have written b in place of records.
func isBlank(b record.Batch) bool {
	return b != nil && b.IsPlaceholder() && b.MaxTimestamp() == record.NoTimestamp
}

// mayBegin reports whether a transaction may have begun at offset, where the log has b.
func (r *reader) mayBegin(b record.Batch, offset int64) bool {
	if b == nil || b.BaseOffset() != offset || b.IsPlaceholder() {
		return b == nil || r.pub.gaps.Load()
	}
	return b.IsTransactional() && !b.IsControl()
}

// batchAt returns the first batch of offset's segment that ends at or after offset, or nil. Control
// batches are returned in full, and others as a header.
func (r *reader) batchAt(v *view, offset int64) (record.Batch, error) {
	if offset < v.segments[0].base {
		return nil, nil
	}
	var found record.Batch
	i := v.covering(offset)
	err := r.visit(v, i, offset, func(b record.Batch, at int64) (_ bool, err error) {
		found = slices.Clone(b)
		if b.IsControl() {
			found, err = v.segments[i].readBatch(b, at)
		}
		return false, err
	})
	return found, err
}

// repairTxnIndex rebuilds the transaction index of s and makes readers retry. Appends wait meanwhile.
func (w *writer) repairTxnIndex(v *view, s *segment) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	i := slices.Index(v.segments, s)
	if i < 0 || w.pub.view.Load() != v {
		return nil // already removed, or perhaps repaired
	}
	return w.rebuildTxnIndex(v, i)
}

func (w *writer) rebuildTxnIndex(v *view, i int) error {
	s := v.segments[i]
	w.dir.log.Warn("transaction index is damaged; rebuilding it", "file", s.txns.name())
	entries, err := w.abortedIn(v.segments[:i+1], w.pub.boundOf(v, i))
	if err != nil {
		return err
	}
	if err := s.txns.rewrite(entries); err != nil {
		return w.health.fail("rebuild transaction index", err)
	}
	if err := w.dir.sync(); err != nil {
		return w.health.fail("rebuild transaction index", err)
	}
	w.pub.view.Store(&view{v.segments})
	return nil
}

// abortedIn derives the transaction index of the last element of segments from its batches,
// starting at the nearest readable producer snapshot.
func (w *writer) abortedIn(segments []*segment, end int64) (found []AbortedTransaction, err error) {
	ps := producer.NewState(w.cfg.producerLimits())
	from := len(segments) - 1
	for ; from >= 0; from-- {
		b, err := disk.ReadFile(w.dir.fsys, w.dir.offsetFile(segments[from].base, logfile.SnapshotSuffix))
		if err == nil && ps.Load(b, w.dir.now()) == nil {
			break
		}
		if err != nil && !isDamage(err) {
			return nil, err
		}
	}
	for i := max(0, from); i < len(segments); i++ {
		s := segments[i]
		found = nil
		err := w.replaySegment(s, s.base, segmentEnd(segments, i, end), ps, func(a AbortedTransaction) { found = append(found, a) }, Damage.err)
		if err != nil {
			return nil, s.corrupt(err)
		}
	}
	return found, nil
}
