package log

import (
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/core/log/logfile"
	"github.com/quorate/quorate/core/wal"
	"github.com/quorate/quorate/core/wal/disk"
)

// recover opens the segments that begin at bases and brings the log into a state
// in which everything is consistent and durable. bases is not empty; what lies before
// proven is known to be on stable storage.
func (r *recovery) openSegments(bases []int64, proven wal.Place) (err error) {
	if bases[0] > r.syncer.checkpoint.Start && !r.salvage {
		return &CorruptError{
			File:   r.dir.offsetFile(r.syncer.checkpoint.Start, logfile.LogSuffix),
			Reason: fmt.Sprintf("records from offset %d on should be there, the first file begins at %d", r.syncer.checkpoint.Start, bases[0]),
		}
	}
	segments := make([]*segment, 0, len(bases))
	defer func() {
		if err != nil {
			for _, s := range segments {
				err = errors.Join(err, s.close())
			}
		}
	}()
	for _, base := range bases {
		s := r.dir.newSegment(base)
		segments = append(segments, s)
		size, err := s.file.Size()
		if err != nil {
			return err
		}
		s.size.Store(size)
	}
	var end int64
	marker, ok := logfile.ReadCleanMarker(r.dir.fsys, r.dir.path)
	active := segments[len(segments)-1]
	r.writer.cleanMarker = ok && !r.salvage && marker.ActiveBase == active.base && marker.ActiveSize == active.size.Load()
	if r.writer.cleanMarker {
		end, err = r.resumeAll(segments, marker)
	} else if err = r.rewrite(segments, proven); err == nil {
		segments, end, err = r.scanAll(segments)
	}
	if err != nil {
		return err
	}
	if (r.syncer.checkpoint.Gaps || r.salvage) && end < r.syncer.checkpoint.Start && end >= r.syncedEnd() {
		// A truncation or a reset of a log whose start lies in a gap was interrupted:
		// nothing that can be read is left.
		gone := segments
		segments = nil
		if err := errors.Join(r.dir.removeSegments(gone), closeAll(gone)); err != nil {
			return err
		}
		return r.create()
	}
	if known := r.knownEnd(); end < known {
		return &CorruptError{
			File: segments[len(segments)-1].name, Offset: segments[len(segments)-1].size.Load(),
			Reason: fmt.Sprintf("the log ends at offset %d, but had been on stable storage up to %d at least", end, known),
		}
	}
	if err := r.loadTxnIndexes(segments, end); err != nil {
		return err
	}
	for _, s := range segments {
		if s.newest() < 0 && s.size.Load() > 0 { // nothing tells when its records came
			s.noteArrival(r.dir.now().UnixMilli())
		}
	}
	r.pub.view.Store(&view{segments})
	r.pub.epochs.truncateEnd(end)
	r.pub.epochs.truncateStart(r.syncer.checkpoint.Start)
	r.publishBounds(max(r.syncer.checkpoint.Start, segments[0].base), end)
	if err := r.checkEpochs(); err != nil {
		return err
	}
	if err := r.restoreTransactions(); err != nil {
		return err
	}
	if !r.writer.cleanMarker {
		if err := r.settle(); err != nil {
			return err
		}
	}
	// Only now: what lies before the start may have held the only trace of a
	// producer, if the crash took the snapshot behind it.
	gone, err := r.pruner.removeBefore(r.pub.start.Load())
	segments = r.pub.view.Load().segments
	if err != nil {
		return err
	}
	if err := r.dir.unlink(gone); err != nil {
		return r.health.fail("delete old segments", err)
	}
	return nil
}

// resumeAll opens segments that were closed cleanly: it looks at their ends only.
func (r *recovery) resumeAll(segments []*segment, marker logfile.CleanMarker) (end int64, err error) {
	for i, s := range segments {
		end = segmentEnd(segments, i, marker.End)
		if err := r.resume(s, end); err != nil {
			return 0, err
		}
		s.sealedSynced, s.snapshotSynced = i < len(segments)-1, true
	}
	return end, nil
}

// knownEnd is the offset before which everything is known to have been durable.
func (r *recovery) knownEnd() int64 {
	return max(r.syncer.checkpoint.Start, r.syncedEnd())
}

// knownEndBehindStart is knownEnd without what a log that was shortened knows: that it
// begins at its start. Of one that is truncated at its damage nothing is known.
func (r *recovery) syncedEnd() int64 {
	if r.salvage {
		return 0
	}
	return max(r.syncer.checkpoint.RecoveryPoint, r.point.Durable)
}

// scanAll reads the segments from the recovery point on; those before it are on
// stable storage and are opened as after a clean close (by a log without a committer
// they are read too). What is not in order before
// an offset that had been durable is damage. What follows may have been torn by the
// crash: the log ends at the first place that is not in order, and what comes after
// is dropped, since nobody was told of it.
func (r *recovery) scanAll(segments []*segment) (kept []*segment, end int64, err error) {
	began := time.Now()
	end = segments[0].base
	trusted := max(r.syncer.checkpoint.RecoveryPoint, r.point.Segment)
	if r.salvage {
		trusted = 0
	}
	for i, s := range segments {
		var torn *logfile.Damage
		next := end
		switch {
		case s.base != end:
			torn = &logfile.Damage{Pos: 0, Reason: fmt.Sprintf("the file before ends at offset %d", end)}
		case r.journal.participant != nil && s.base < trusted && i < len(segments)-1:
			next = segments[i+1].base
			if err := r.resume(s, next); err != nil {
				return segments, 0, err
			}
			s.sealedSynced, s.snapshotSynced = true, true
		default:
			next, err = r.scanFrom(s, end)
			if d, ok := errors.AsType[*logfile.Damage](err); ok {
				torn = d
			} else if err != nil {
				return segments, 0, err
			}
		}
		if torn == nil {
			end = next
			continue
		}
		if next < r.knownEnd() && !r.salvage {
			return segments, 0, s.corrupt(torn)
		}
		if segments, err = r.dropTorn(segments, i, next, torn); err != nil {
			return segments, 0, err
		}
		end = next
		break
	}
	r.dir.log.Info("scanned log that was not closed cleanly", "dir", r.dir.path, "end_offset", end, "segments", len(segments), "took", time.Since(began))
	return segments, end, nil
}

// dropTorn makes the log end within segment i, where torn is, at offset end, and
// removes the segments after it, the last first. If i does not even begin at end
// it goes too.
func (r *recovery) dropTorn(segments []*segment, i int, end int64, torn *logfile.Damage) ([]*segment, error) {
	s := segments[i]
	dropped := s.size.Load() - torn.Pos
	for _, later := range segments[i+1:] {
		dropped += later.size.Load()
	}
	log := r.dir.log.With("file", s.name, "position", torn.Pos, "reason", torn.Reason, "end_offset", end, "dropped_bytes", dropped)
	if r.salvage {
		log.Error("dropping all from the first damage on")
	} else {
		log.Error("torn write at the end of the log: dropping what was never acknowledged as durable")
	}
	keep := i + 1
	if s.base != end && torn.Pos == 0 {
		keep = i
	}
	for j := len(segments) - 1; j >= keep; j-- {
		if err := segments[j].close(); err != nil {
			return segments[:j], err
		}
		if err := r.dir.removeSegment(segments[j].base); err != nil {
			return segments[:j], err
		}
	}
	segments = segments[:keep]
	if keep <= i {
		return segments, nil
	}
	s.size.Store(torn.Pos)
	if torn.Pos == 0 {
		s.firstSeen = time.Time{}
	}
	return segments, s.file.Truncate(torn.Pos)
}

// settle makes durable what a recovery found and changed.
func (r *recovery) settle() error {
	v := r.pub.view.Load()
	for i, s := range v.segments {
		if i == len(v.segments)-1 {
			break
		}
		if s.sealedSynced {
			continue
		}
		if err := errors.Join(s.flushIndexes(), s.sync()); err != nil {
			return err
		}
		s.sealedSynced = true
	}
	if err := v.active().file.Sync(); err != nil {
		return err
	}
	for _, s := range v.segments {
		s.snapshotSynced = true // by rewrite, or when it was written
	}
	if err := disk.RemoveIfThere(r.dir.fsys, r.dir.file(logfile.CleanFile)); err != nil {
		return err
	}
	if err := r.dir.sync(); err != nil {
		return err
	}
	if err := r.syncer.saveEpochs(); err != nil {
		return err
	}
	c := r.syncer.checkpoint
	c.Start, c.RecoveryPoint, c.Clean = r.pub.start.Load(), v.active().base, min(c.Clean, r.pub.end.Load())
	return r.syncer.saveCheckpoint(c)
}
