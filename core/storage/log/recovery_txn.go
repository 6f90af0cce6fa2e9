package log

import "slices"

// txnRebuild collects the transaction index entries that recovery derives again from the batches,
// because a crash may have torn them.
type txnRebuild struct {
	files   []int64 // bases of the segments that have an index, ascending
	hasSums bool    // there is a txn-checksums
	from    int64   // markers from this offset on are indexed again
	marker  int64   // no marker that matters lies between from and this offset
	entries map[*segment][]AbortedTransaction
}

// loadTxnIndexes opens the transaction indexes of a log that ends at end, and keeps the entries that
// need no rebuild. If an index does not match its segment, it and all later ones are rebuilt.
func (r *recovery) loadTxnIndexes(segments []*segment, end int64) error {
	redo := &r.txns
	if pending := r.pub.replay.Load(); pending != nil {
		from := max(pending.from, segments[0].base)
		redo.from, redo.marker = min(redo.from, from), min(redo.marker, from)
	}
	for i, s := range segments {
		if _, ok := slices.BinarySearch(redo.files, s.base); !ok {
			continue
		}
		next := segmentEnd(segments, i, end)
		usable, err := s.txns.load(s.base, next)
		if err != nil {
			return err
		}
		if !usable && s.base < redo.from && next > r.syncer.checkpoint.Start {
			r.dir.log.Warn("rebuilding transaction index", "dir", r.dir.path, "base_offset", s.base)
			redo.from, redo.marker = s.base, min(redo.marker, s.base)
		}
	}
	redo.entries = map[*segment][]AbortedTransaction{}
	for i, s := range segments {
		next := segmentEnd(segments, i, end)
		if next <= redo.from && i < len(segments)-1 { // the last index may refer to a torn batch
			continue
		}
		redo.entries[s] = nil
		if s.base >= redo.from || next <= r.syncer.checkpoint.Start {
			continue
		}
		_, err := s.txns.each(s.base, func(a AbortedTransaction) bool {
			if a.Last < redo.from {
				redo.entries[s] = append(redo.entries[s], a)
			}
			return a.Last >= redo.from
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// restoreTransactions restores the producer state and rebuilds transaction indexes in the same pass. It
// starts from a snapshot before the first marker that has to be indexed again.
func (r *recovery) restoreTransactions() error {
	if err := r.writer.restoreProducers(r.txns.marker, r.txns.add); err != nil {
		return err
	}
	if err := r.txns.finish(&r.dir, r.pub.view.Load()); err != nil {
		return err
	}
	return r.doubtTxnIndexes()
}

func (r *txnRebuild) add(s *segment, a AbortedTransaction) {
	if a.Last >= r.from {
		r.entries[s] = append(r.entries[s], a)
	}
}

// finish writes the rebuilt indexes.
func (r *txnRebuild) finish(dir *directory, v *view) error {
	if r.from == none {
		return nil
	}
	removed := false
	for _, s := range v.segments {
		entries, rebuilt := r.entries[s]
		_, there := slices.BinarySearch(r.files, s.base)
		if !rebuilt || !there && len(entries) == 0 {
			continue
		}
		removed = removed || len(entries) == 0
		if err := s.txns.replace(entries); err != nil {
			return err
		}
	}
	if removed {
		return dir.sync()
	}
	return nil
}
