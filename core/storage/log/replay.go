package log

import (
	"cmp"
	"fmt"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log/logfile"
)

// A pendingReplay says that the producer state and the transaction indexes were derived from a log with damage, and
// must be derived again after its repair. An empty file keeps that across restarts, because later snapshots inherit
// the flaw.
type pendingReplay struct {
	from int64 // base offset of the first segment to replay
	// undecided is the first offset of a transaction whose marker may be among the damage, or none. From there on it is
	// unknown which records were aborted.
	undecided int64
}

// requireReplay durably records that a replay is pending.
func (w *writer) requireReplay(from, undecided int64) error {
	old := cmp.Or(w.pub.replay.Load(), &pendingReplay{none, none})
	if from < old.from {
		var err error
		if name := w.dir.offsetFile(from, logfile.ReplaySuffix); old.from == none {
			err = disk.WriteFile(w.dir.fsys, name, nil, true)
		} else {
			err = w.dir.fsys.Rename(w.dir.offsetFile(old.from, logfile.ReplaySuffix), name)
		}
		if err != nil {
			return err
		}
		if err := w.dir.sync(); err != nil {
			return err
		}
	}
	w.pub.replay.Store(&pendingReplay{min(from, old.from), min(undecided, old.undecided)})
	w.dir.alert()
	return nil
}

// replayAgain carries out the pending replay. It stays pending if it meets damage. The caller holds the maintainer and
// has synced the log.
func (w *writer) replayAgain() error {
	v, pending := w.pub.view.Load(), w.pub.replay.Load()
	segments := v.segments[v.covering(pending.from):]
	from := segments[0].base
	if err := w.removeCleanMarker(); err != nil {
		return err
	}
	if err := w.snapshots.removeBeyond(from); err != nil {
		return err
	}
	entries := map[*segment][]AbortedTransaction{}
	flaw, err := w.replayProducers(from, func(s *segment, a AbortedTransaction) { entries[s] = append(entries[s], a) })
	if err != nil {
		return err
	}
	for _, s := range segments {
		if s.txns.count() == 0 && len(entries[s]) == 0 {
			s.txns.doubtBefore.Store(0)
			continue
		}
		if err := s.txns.rewrite(entries[s]); err != nil {
			return err
		}
	}
	w.pub.view.Store(&view{v.segments}) // makes readers of the indexes retry
	if err := w.dir.sync(); err != nil {
		return err
	}
	pending = w.pub.replay.Load()
	if flaw.from != none {
		w.pub.replay.Store(&pendingReplay{pending.from, flaw.undecided})
		return nil
	}
	w.pub.replay.Store(nil)
	if err := disk.RemoveIfThere(w.dir.fsys, w.dir.offsetFile(pending.from, logfile.ReplaySuffix)); err != nil {
		return err
	}
	return w.dir.sync()
}

// checkDecided returns a *CorruptError if damage hides the outcome of a transaction before offset upTo.
func (r *reader) checkDecided(upTo int64) error {
	if p := r.pub.replay.Load(); p != nil && upTo > p.undecided {
		return &CorruptError{File: r.dir.offsetFile(p.from, logfile.LogSuffix), Reason: fmt.Sprintf("the outcome of transactions from offset %d on is unknown until the log is repaired", p.undecided)}
	}
	return nil
}
