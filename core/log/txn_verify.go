package log

import (
	"slices"

	"github.com/quorate/quorate/core/log/logfile"
	"github.com/quorate/quorate/core/log/producer"
	"github.com/quorate/quorate/core/wal/disk"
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
		for _, s := range v.segments[v.covering(from):] {
			if err := r.verifyAborted(v, s, from, upTo); err != nil {
				return s.corrupt(err)
			}
			done, err := s.txns.each(from, func(a AbortedTransaction) bool {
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

// verifyAborted verifies, once, the entries of s that a search of the offsets [from, upTo) uses. A
// repair replaces the view, which makes stable retry.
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
			if right, err = r.confirms(v, a); err != nil {
				return err
			}
		}
		if !right {
			return r.writer.repairTxnIndex(s)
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
	if err != nil || !a.EndedBy(marker) {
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

// mayBegin reports whether a transaction may have begun at offset, where the log has b.
func (r *reader) mayBegin(b record.Batch, offset int64) bool {
	if b == nil || b.BaseOffset() != offset || b.IsPlaceholder() {
		return b == nil || r.pub.gaps.Load()
	}
	return b.IsTransactional() && !b.IsControl()
}

// batchAt returns the first batch of offset's segment that ends at or after offset, or nil. Control
// batches are read in full; for other batches only the header is read.
func (r *reader) batchAt(v *view, offset int64) (record.Batch, error) {
	if offset < v.segments[0].base {
		return nil, nil
	}
	s := v.segments[v.covering(offset)]
	sc := s.headers(0, s.size.Load())
	defer sc.Release()
	b, at, err := s.find(offset, sc)
	if err != nil || b == nil {
		return nil, s.corrupt(err)
	}
	if !b.IsControl() {
		return slices.Clone(b[:record.HeaderSize]), nil
	}
	whole, err := sc.Bytes(at, b.Size())
	if err != nil {
		return nil, err
	}
	if b = slices.Clone(record.Batch(whole)); !b.CheckCRC() {
		return nil, s.corrupt(&logfile.Damage{Pos: at, Reason: "CRC does not match"})
	}
	return b, nil
}

// repairTxnIndex rebuilds the transaction index of s and makes readers retry. Appends wait meanwhile.
func (w *writer) repairTxnIndex(s *segment) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	v := w.pub.view.Load()
	i := slices.Index(v.segments, s)
	if i < 0 || s.txns.loaded.Load() == 0 {
		return nil // already removed or repaired
	}
	w.dir.log.Warn("transaction index is damaged; rebuilding it", "file", s.txns.name())
	entries, err := w.abortedIn(v.segments[:i+1])
	if err != nil {
		return err
	}
	if err := s.txns.rewrite(entries); err != nil {
		return w.health.fail("rebuild transaction index", err)
	}
	w.pub.view.Store(&view{v.segments})
	return nil
}

// abortedIn derives the transaction index of the last element of segments from its batches,
// starting at the nearest readable producer snapshot.
func (w *writer) abortedIn(segments []*segment) (found []AbortedTransaction, err error) {
	ps := producer.NewState(w.cfg.producerLimits())
	from := len(segments) - 1
	for ; from >= 0; from-- {
		b, err := disk.ReadFile(w.dir.fsys, w.dir.offsetFile(segments[from].base, logfile.SnapshotSuffix))
		if err == nil && ps.Load(b, w.dir.now()) == nil {
			break
		}
		if err != nil && !isNotExist(err) {
			return nil, err
		}
	}
	for _, s := range segments[max(0, from):] {
		found = nil
		err := s.replayProducers(ps, s.base, func(a AbortedTransaction) { found = append(found, a) })
		if err != nil {
			return nil, s.corrupt(err)
		}
	}
	return found, nil
}
