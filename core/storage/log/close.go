package log

import (
	"errors"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log/logfile"
)

// Close syncs the log, writes a marker that lets the next Open skip its scan, and closes the files. If
// the log has failed, Close only closes the files and returns the failure. Further calls do nothing.
func (l *Log) Close() error {
	defer l.compaction.shut()()
	return l.exclusively(func(m maintainer) error {
		if l.health.closed.Load() {
			return nil
		}
		l.journal.drain()
		err := l.writer.seal(m.syncer.sync)
		if err == nil {
			err = m.syncer.recordTxnSums(l.pub.view.Load(), true)
		}
		l.health.closed.Store(true)
		l.journal.detach()
		return errors.Join(err, closeAll(l.pub.view.Load().segments))
	})
}

// seal writes everything that the next Open needs to skip its scan.
func (w *writer) seal(syncFiles func() error) error {
	if err := w.health.err(); err != nil {
		return err
	}
	v := w.pub.view.Load()
	if w.cleanMarker { // nothing changed since Open except empty epochs, which need not be kept
		if err := v.dropDamagedIndexes(); err != nil {
			return w.health.fail("close", err)
		}
		return nil
	}
	// Only snapshots at segment bases stay; saveState adds one at the end.
	if err := w.snapshots.remove(func(offset int64) bool { return !v.beginsAt(offset) }); err != nil {
		return w.health.fail("close", err)
	}
	w.pub.epochs.forgetUnused(w.pub.start.Load(), w.pub.end.Load()) // as the next Open does
	if err := syncFiles(); err != nil {
		return err
	}
	if err := w.saveState(v); err != nil {
		return w.health.fail("close", err)
	}
	if err := w.dir.sync(); err != nil {
		return w.health.fail("close", err)
	}
	if err := v.dropDamagedIndexes(); err != nil {
		return w.health.fail("close", err)
	}
	// The marker need not be synced: if it is missing or torn, the next Open scans the log.
	m := logfile.CleanMarker{End: w.pub.end.Load(), ActiveBase: v.active().base, ActiveSize: v.active().size.Load()}
	if err := disk.WriteFile(w.dir.fsys, w.dir.file(logfile.CleanFile), m.Encode(), false); err != nil {
		return w.health.fail("close", err)
	}
	return nil
}

// saveState makes the active segment's indexes and the producer state durable.
func (w *writer) saveState(v *view) error {
	s := v.active()
	if err := s.flushIndexes(); err != nil {
		return err
	}
	if s.times.count() > 0 {
		if err := s.offsets.create(); err != nil { // Kafka's tools need an .index to read a .timeindex
			return err
		}
	}
	if err := s.offsets.syncDirty(); err != nil {
		return err
	}
	if err := s.times.syncDirty(); err != nil {
		return err
	}
	if err := s.txns.sync(); err != nil {
		return err
	}
	// The snapshot comes last, because a replay that starts from it does not rebuild the transaction index.
	return w.snapshots.take(w.producers, w.pub.end.Load(), true)
}
