package log

import (
	"slices"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/core/storage/wal"
)

// syncer makes a log's own files durable, in the order that recovery depends on, and tracks what is on
// disk. It is part of the maintainer. It never blocks appends.
type syncer struct {
	dir    *directory
	health *health
	pub    *published

	checkpoint  logfile.Checkpoint    // the content of log-checkpoint
	savedEpochs *[]logfile.EpochStart // the content of leader-epoch-checkpoint; nil if unknown
	txnSums     txnSumsFile
	// flushed is the offset up to which the files are synced. It trails pub.durable while records are
	// durable only through the commit log.
	flushed int64
	marked  bool // there may be a clean-shutdown marker that does not match the log
}

// sync makes everything before the current end durable. Recovery depends on the order: sealed segments
// first, then the recovery point that vouches for them, and only then the records after it.
func (y *syncer) sync() error {
	if err := y.health.err(); err != nil {
		return err
	}
	end := y.pub.end.Load() // loaded first, so that the view covers it
	v := y.pub.view.Load()
	if end == y.flushed && !y.dir.dirty.Load() && !y.pub.epochs.dirty.Load() {
		return nil
	}
	if err := y.syncBefore(v); err != nil {
		return err
	}
	c := y.checkpoint
	c.RecoveryPoint = v.active().base
	if err := y.saveCheckpoint(c); err != nil {
		return y.health.fail("write checkpoint", err)
	}
	if err := v.active().file.Sync(); err != nil {
		return y.health.fail("sync", err)
	}
	y.flushed = end
	y.pub.raiseDurable(end)
	return nil
}

// syncUnsynced syncs everything before t and returns the recovery point that this establishes.
func (y *syncer) syncUnsynced(t unsynced) (wal.Point, error) {
	v, p := t.view, t.point
	if t.snapshot {
		if err := y.dir.syncSnapshot(p.Offset); err != nil {
			return wal.NoPoint, y.health.fail("sync producer snapshot", err)
		}
	}
	if err := y.syncBefore(v); err != nil {
		return wal.NoPoint, err
	}
	active := v.active()
	if err := active.file.Sync(); err != nil {
		return wal.NoPoint, y.health.fail("sync", err)
	}
	if err := active.txns.sync(); err != nil { // recovery only rebuilds entries after the point
		return wal.NoPoint, y.health.fail("sync transaction index", err)
	}
	for _, x := range []*index{active.offsets, active.times} {
		if err := x.syncFlushed(); err != nil {
			return wal.NoPoint, y.health.fail("sync index", err)
		}
	}
	p.OffsetEntries = min(p.OffsetEntries, int(active.offsets.synced.Load()))
	p.TimeEntries = min(p.TimeEntries, int(active.times.synced.Load()))
	y.flushed = p.Offset
	y.pub.raiseDurable(p.Offset)
	return p, nil
}

// syncBefore syncs everything but the active segment: sealed segments, file names and epochs.
func (y *syncer) syncBefore(v *view) error {
	if err := y.syncSealed(v); err != nil {
		return y.health.fail("sync sealed segment", err)
	}
	if y.dir.dirty.Swap(false) {
		if err := y.dir.sync(); err != nil {
			return y.health.fail("sync directory", err)
		}
	}
	if err := y.saveEpochs(); err != nil {
		return y.health.fail("write leader epochs", err)
	}
	return y.recordTxnSums(v, false)
}

// syncSealed syncs the unsynced sealed segments of v, oldest first, each followed by the producer
// snapshot at its end.
func (y *syncer) syncSealed(v *view) error {
	first := len(v.segments) - 1
	for first > 0 && !v.segments[first-1].sealedSynced {
		first--
	}
	for i := first; i < len(v.segments); i++ {
		s := v.segments[i]
		if !s.snapshotSynced {
			if err := y.dir.syncSnapshot(s.base); err != nil {
				return err
			}
			s.snapshotSynced = true
		}
		if i == len(v.segments)-1 {
			break
		}
		if err := s.sync(); err != nil {
			return err
		}
		s.sealedSynced = true
	}
	return nil
}

// allowGaps durably records that offsets may be missing. It must precede the first gap, which recovery
// would otherwise treat as damage.
func (y *syncer) allowGaps() error {
	c := y.checkpoint
	c.Gaps = true
	if err := y.saveCheckpoint(c); err != nil {
		return y.health.fail("write checkpoint", err)
	}
	y.pub.gaps.Store(true)
	return nil
}

// saveCheckpoint makes c durable.
func (y *syncer) saveCheckpoint(c logfile.Checkpoint) error {
	if c == y.checkpoint {
		return nil
	}
	if err := disk.ReplaceFile(y.dir.fsys, y.dir.file(logfile.CheckpointFile), c.Encode()); err != nil {
		return err
	}
	y.checkpoint = c
	return nil
}

// saveEpochs makes the epochs durable if they differ from the file. An empty epoch that came and went
// between syncs costs no write, which matters when a broker stops leading thousands of idle
// partitions.
func (y *syncer) saveEpochs() error {
	if !y.pub.epochs.dirty.Swap(false) {
		return nil
	}
	epochs := y.pub.epochs.all()
	if y.savedEpochs != nil && slices.Equal(*y.savedEpochs, epochs) {
		return nil
	}
	if err := disk.ReplaceFile(y.dir.fsys, y.dir.file(logfile.EpochsFile), logfile.EncodeEpochs(epochs)); err != nil {
		return err
	}
	y.savedEpochs = &epochs
	return nil
}

// prepareReplacement syncs the log, moves the recovery point to the active segment and allows gaps if asked to. It
// returns a view whose sealed segments recovery no longer scans, so that they can be replaced.
func (y *syncer) prepareReplacement(gaps bool) (*view, error) {
	if err := y.sync(); err != nil {
		return nil, err
	}
	v := y.pub.view.Load()
	if err := y.syncBefore(v); err != nil { // a segment may have been sealed since
		return nil, err
	}
	c := y.checkpoint
	c.RecoveryPoint, c.Gaps = v.active().base, c.Gaps || gaps
	if err := y.saveCheckpoint(c); err != nil {
		return nil, y.health.fail("write checkpoint", err)
	}
	y.pub.gaps.Store(c.Gaps)
	return v, nil
}
