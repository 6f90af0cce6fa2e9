package log

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/core/storage/wal"
)

// openSegments opens the segments at bases, which must not be empty, and makes the log consistent and
// durable. Everything before proven is already durable.
func (r *recovery) openSegments(bases []int64, proven wal.Place) (err error) {
	if bases[0] > r.syncer.checkpoint.Start && (!r.salvage || r.keepStart) {
		return &CorruptError{
			File:   r.dir.offsetFile(r.syncer.checkpoint.Start, logfile.LogSuffix),
			Reason: fmt.Sprintf("expected records from offset %d, but the first file begins at %d", r.syncer.checkpoint.Start, bases[0]),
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
		// A crash interrupted the truncation or reset of a log whose start is in a gap. No readable
		// records remain.
		gone := segments
		segments = nil
		if err := errors.Join(r.dir.removeSegments(gone), closeAll(gone)); err != nil {
			return err
		}
		return r.create()
	}
	if known := r.knownEnd(); end < known {
		return &CorruptError{
			File: segments[len(segments)-1].name(), Offset: segments[len(segments)-1].size.Load(),
			Reason: fmt.Sprintf("the log ends at offset %d, but had been on stable storage up to at least %d", end, known),
		}
	}
	if segments, err = r.sealDamaged(segments, end); err != nil {
		return err
	}
	if err := r.loadTxnIndexes(segments, end); err != nil {
		return err
	}
	r.estimateAges(segments)
	r.pub.view.Store(&view{segments})
	r.pub.epochs.forgetUnused(r.syncer.checkpoint.Start, end)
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
	// This comes last: if the crash tore a snapshot, segments before the start may hold the only trace
	// of a producer.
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

// estimateAges dates the segments that have no timestamps, or may have lost their newest ones to damage.
func (r *recovery) estimateAges(segments []*segment) {
	now := r.dir.clock.Now().UnixMilli()
	next := now
	for _, s := range slices.Backward(segments) {
		if s.newest() < 0 && (s.size.Load() > 0 || s.damaged() != nil) {
			s.noteArrival(now)
		} else if s.damaged() != nil {
			s.noteArrival(next)
		}
		if s.newest() >= 0 {
			next = s.newest()
		}
	}
}

// resumeAll opens cleanly closed segments, reading only their ends.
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

// knownEnd returns the offset before which everything is known to have been durable.
func (r *recovery) knownEnd() int64 {
	return max(r.syncer.checkpoint.Start, r.syncedEnd())
}

// syncedEnd is like knownEnd, but ignores the start offset. It is 0 when salvaging.
func (r *recovery) syncedEnd() int64 {
	if r.salvage {
		return 0
	}
	return max(r.syncer.checkpoint.RecoveryPoint, r.point.Durable, r.markedEnd)
}

// scanAll verifies the segments from the recovery point on. Earlier segments are opened as after a
// clean close, unless the log has no committer. Invalid data before knownEnd is corruption. Invalid
// data after it is a torn write that was never acknowledged as durable, and the log is cut there.
func (r *recovery) scanAll(segments []*segment) (kept []*segment, end int64, err error) {
	began := time.Now()
	end, r.reachesPoint = segments[0].base, r.tolerance != nil && r.hasPoint(segments)
	trusted := max(r.syncer.checkpoint.RecoveryPoint, r.point.Segment)
	if r.salvage {
		trusted = 0
	}
	for i, s := range segments {
		var torn *logfile.Damage
		next := end
		switch {
		case s.base != end:
			torn = &logfile.Damage{Pos: 0, Reason: fmt.Sprintf("the previous file ends at offset %d", end)}
		case r.journal.participant != nil && s.base < trusted && i < len(segments)-1:
			next = segments[i+1].base
			if err := r.resume(s, next); err != nil {
				return segments, 0, err
			}
			s.sealedSynced, s.snapshotSynced = true, true
		default:
			next, err = r.scanTolerantly(s, segmentEnd(segments, i, none))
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

// dropTorn cuts segment i at the torn write, where the log now ends, and removes later segments from
// last to first. It also removes segment i if it is not contiguous with its predecessor.
func (r *recovery) dropTorn(segments []*segment, i int, end int64, torn *logfile.Damage) ([]*segment, error) {
	s := segments[i]
	if err := r.announceCut(segments[i:], torn.Pos, end); err != nil {
		return segments, err
	}
	dropped := s.size.Load() - torn.Pos
	for _, later := range segments[i+1:] {
		dropped += later.size.Load()
	}
	log := r.dir.log.With("file", s.name(), "position", torn.Pos, "reason", torn.Reason, "end_offset", end, "dropped_bytes", dropped)
	if r.salvage {
		log.Error("truncating the log at the first damage")
	} else {
		log.Warn("torn write at the end of the log: discarding data that was never acknowledged as durable")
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

// settle makes the result of a scan durable.
func (r *recovery) settle() error {
	v := r.pub.view.Load()
	for i, s := range v.segments {
		if i == len(v.segments)-1 {
			break
		}
		if s.sealedSynced {
			continue
		}
		if err := s.flushIndexes(); err != nil {
			return err
		}
		if err := s.sync(); err != nil {
			return err
		}
		s.sealedSynced = true
	}
	if err := v.active().file.Sync(); err != nil {
		return err
	}
	for _, s := range v.segments {
		s.snapshotSynced = true // synced by rewrite, or when it was written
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
