package log

import (
	"cmp"
	"errors"
	"slices"

	"github.com/quorate/quorate/core/storage/log/producer"
	"github.com/quorate/quorate/protocol/record"
)

// AbortedTransactions returns the aborted transactions that overlap the offsets [from, upTo), in marker
// order. It takes no lock unless a transaction index is damaged or has yet to be verified.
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
			if s.base >= upTo && s.txns.inDoubt(from) { // one fetch must not verify the rest of the log
				if open, err := r.oldestOpenAt(s); err != nil || open >= upTo {
					return err
				}
			}
			done, err := r.eachAborted(v, s, from, func(a AbortedTransaction) bool {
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

// oldestOpenAt returns an offset before which no transaction is open at the base of s.
func (r *reader) oldestOpenAt(s *segment) (int64, error) {
	if known := s.txns.oldestOpen.Load(); known != nil {
		return *known, nil
	}
	state := producer.NewState(r.writer.replaySources().limits)
	loaded, err := r.loadProducers(state, []int64{s.base}, s.base)
	if err != nil {
		return 0, err
	}
	open := state.LastStable(loaded) // 0 without a snapshot
	s.txns.oldestOpen.Store(&open)
	return open, nil
}

// Kafka's transaction index has no checksums. A missing or wrong entry would expose aborted records or hide committed
// ones. Entries found on disk are therefore in doubt, unless txn-checksums vouches for them (txn_sums.go). Before their
// first use they are derived from the batches again, and an index that differs is rebuilt.

// eachAborted is like txnIndex.each, but rebuilds a damaged index. That replaces the view, which makes stable retry.
func (r *reader) eachAborted(v *view, s *segment, from int64, f func(AbortedTransaction) bool) (done bool, err error) {
	if s.txns.inDoubt(from) {
		err = r.verifyAborted(v, s, from)
	}
	if err == nil {
		done, err = s.txns.each(from, f)
	}
	if errors.Is(err, errTxnEntry) {
		return true, r.repairTxnIndex(v, s)
	}
	return done, err
}

// checkTxnIndex reads the whole transaction index of s, and rebuilds it if it is damaged.
func (r *reader) checkTxnIndex(s *segment) error {
	return r.stable(func(v *view) error {
		_, err := r.eachAborted(v, s, s.base, func(AbortedTransaction) bool { return false })
		return err
	})
}

// verifyAborted removes the doubt about the entries of s whose markers are at or after from. Appends continue.
func (r *reader) verifyAborted(v *view, s *segment, from int64) error {
	x := s.txns
	x.verifying.Lock() // readers of the same segment share one scan
	defer x.verifying.Unlock()
	i := slices.Index(v.segments, s)
	if i < 0 {
		return errAbandoned
	}
	if !x.inDoubt(from) {
		return nil
	}
	sources, upTo := r.writer.replaySources(), x.doubtBefore.Load()
	d, err := r.deriveAborted(v, i, max(from, s.base), upTo, sources, r.report)
	if err != nil {
		return err
	}
	listed, err := x.between(d.from, upTo)
	switch {
	case err != nil:
		return err
	case d.damage == nil && slices.Equal(listed, d.entries):
		x.doubtBefore.Store(d.from)
		return nil
	case d.from > s.base:
		if d, err = r.deriveAborted(v, i, s.base, upTo, sources, r.report); err != nil {
			return err
		}
		if listed, err = x.between(s.base, upTo); err != nil {
			return err
		}
	}
	return r.settleDoubt(s, listed, d, upTo)
}

// settleDoubt decides between the entries of s before offset upTo and those that all its batches yield.
func (r *reader) settleDoubt(s *segment, listed []AbortedTransaction, d derivation, upTo int64) error {
	complete := listsAll(listed, d.entries)
	switch {
	case d.damage != nil && !complete:
		return d.damage
	case d.damage != nil: // the index may know more than the batches, until those are repaired
		s.txns.excused.Store(true)
		return nil //nolint:nilerr // the damage is reported when its batches are read
	case d.blank && complete: // it knows more permanently
		s.txns.doubtBefore.Store(0)
		return nil
	}
	// Compaction leaves entries as they are when it removes their batches.
	compacted := complete && r.pub.gaps.Load()
	return r.writer.correctTxnIndex(s, d.entries, upTo, !compacted)
}

// listsAll reports whether an index has an entry for the marker of each of the wanted transactions.
func listsAll(listed, wanted []AbortedTransaction) bool {
	return !slices.ContainsFunc(wanted, func(a AbortedTransaction) bool {
		at, ok := slices.BinarySearchFunc(listed, a.Last, func(e AbortedTransaction, last int64) int { return cmp.Compare(e.Last, last) })
		return !ok || listed[at].ProducerID != a.ProducerID
	})
}

// isBlank reports whether Repair may have written b in place of records.
func isBlank(b record.Batch) bool {
	return b != nil && b.IsPlaceholder() && b.MaxTimestamp() == record.NoTimestamp
}

// replaySources is what a replay of batches starts from.
type replaySources struct {
	snapshots []int64 // the offsets of the files, ascending
	limits    producer.Limits
}

func (w *writer) replaySources() replaySources {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.replaySourcesLocked()
}

func (w *writer) replaySourcesLocked() replaySources {
	return replaySources{slices.Clone(w.snapshots.offsets), w.cfg.producerLimits()}
}

// A derivation is what batches say about a part of a segment's transaction index.
type derivation struct {
	from    int64 // the entries are those whose markers are at or after this offset
	entries []AbortedTransaction
	damage  *CorruptError // the first that was passed, or nil
	blank   bool          // offsets were passed that an operator has skipped
}

// deriveAborted replays the batches before offset upTo of segment i, from the newest readable producer snapshot at or
// before offset from.
func (r *reader) deriveAborted(v *view, i int, from, upTo int64, sources replaySources, report func(*segment, Damage)) (d derivation, err error) {
	state := producer.NewState(sources.limits)
	start, err := r.loadProducers(state, sources.snapshots, from)
	if err != nil {
		return d, err
	}
	start = max(start, v.segments[0].base)
	d.from = max(start, v.segments[i].base)
	for n := v.covering(start); n <= i; n++ {
		s := v.segments[n]
		d.entries = nil
		err := r.pub.replaySegment(s, r.pub.boundOf(v, n), segmentReplay{
			from: start, upTo: upTo, state: state,
			aborted: func(a AbortedTransaction) { d.entries = append(d.entries, a) },
			blank:   func() { d.blank = true },
			damaged: func(damage Damage) error {
				report(s, damage)
				d.damage = cmp.Or(d.damage, &CorruptError{File: s.name(), Offset: damage.Position, Reason: damage.Reason})
				return nil
			},
		})
		if err != nil {
			return d, err
		}
	}
	return d, nil
}

// correctTxnIndex replaces the entries of s before offset upTo, and makes readers retry.
func (w *writer) correctTxnIndex(s *segment, entries []AbortedTransaction, upTo int64, damaged bool) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !slices.Contains(w.pub.view.Load().segments, s) || s.txns.doubtBefore.Load() != upTo {
		return nil // it has been removed or rebuilt, which has replaced the view
	}
	later, err := s.txns.between(upTo, none)
	if err != nil {
		return err
	}
	if damaged {
		w.warnOfTxnIndex(s)
	}
	return w.rewriteTxnIndex(s, append(entries, later...))
}

// repairTxnIndex rebuilds the transaction index of s and makes readers retry. Appends wait meanwhile.
func (r *reader) repairTxnIndex(v *view, s *segment) error {
	w := r.writer
	w.mu.Lock()
	defer w.mu.Unlock()
	i := slices.Index(v.segments, s)
	if i < 0 || w.pub.view.Load() != v {
		return nil // already removed, or perhaps repaired
	}
	return r.rebuildTxnIndex(v, i)
}

// rebuildTxnIndex derives the whole index of segment i from its batches. The caller holds writer.mu.
func (r *reader) rebuildTxnIndex(v *view, i int) error {
	s := v.segments[i]
	r.writer.warnOfTxnIndex(s)
	d, err := r.deriveAborted(v, i, s.base, none, r.writer.replaySourcesLocked(), (*segment).report)
	if err != nil {
		return err
	}
	if d.damage != nil {
		return d.damage
	}
	return r.writer.rewriteTxnIndex(s, d.entries)
}

func (w *writer) warnOfTxnIndex(s *segment) {
	w.dir.log.Warn("transaction index is damaged; rebuilding it", "file", s.txns.name())
}

// rewriteTxnIndex durably sets the entries of s, and replaces the view. The caller holds mu.
func (w *writer) rewriteTxnIndex(s *segment, entries []AbortedTransaction) error {
	if err := w.health.err(); err != nil {
		return err
	}
	if err := s.txns.rewrite(entries); err != nil {
		return w.health.fail("rebuild transaction index", err)
	}
	if err := w.dir.sync(); err != nil {
		return w.health.fail("rebuild transaction index", err)
	}
	w.pub.view.Store(&view{w.pub.view.Load().segments})
	return nil
}
