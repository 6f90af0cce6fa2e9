package log

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"

	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/protocol/record"
)

// Tolerance says how Open treats damaged segments.
type Tolerance struct {
	// Alone says that there is no other replica. Otherwise Open refuses a log that may be an older copy, whose leader
	// epochs would misdescribe the records that it lacks.
	Alone bool
	// MaxEpoch is the highest leader epoch that the partition can have had. An unsynced batch with a higher one ends the
	// log, and WithBeforeCut hears of it.
	MaxEpoch int32
	// Committed is the offset before which records were acknowledged although they may not have been synced. Damage there
	// cannot be told from a torn write, so the log is cut, but WithBeforeCut hears of it if intact batches follow.
	Committed int64
}

// WithTolerance makes Open keep a log with damaged, shortened or missing segments. The log has its old end and all
// intact batches, and lists the rest in Damage. Other damage is still a *CorruptError. WithUnsafeTruncate overrides it.
func WithTolerance(t Tolerance) Option { return func(o *options) { o.tolerance = &t } }

// prepareTolerance notes what the small files prove, and puts an empty file in place of a missing first segment.
func (r *recovery) prepareTolerance(names []string, bases []int64) ([]int64, error) {
	if marker, ok := logfile.ReadCleanMarker(r.dir.fsys, r.dir.path); ok {
		r.markedEnd = marker.End // even an outdated marker is a lower bound; see pruner.beginShrink
	}
	if r.pub.epochs.latest() >= 0 {
		r.newEpochs = max(r.syncer.checkpoint.RecoveryPoint, r.point.Offset, r.markedEnd)
	}
	start := r.syncer.checkpoint.Start
	if len(bases) > 0 && bases[0] <= start || r.knownEnd() <= start {
		return bases, nil
	}
	base := start // which may be inside a batch, so a file that was left behind knows better
	for _, name := range names {
		if offset, ok := logfile.ParseName(name, filepath.Ext(name)); ok && offset <= start {
			base = offset
		}
	}
	s, err := r.dir.createSegment(base)
	if err != nil {
		return nil, err
	}
	return slices.Insert(bases, 0, base), s.close()
}

// scanTolerantly is like scanFrom, but continues past damage to durable records. bound is the base offset of the next
// segment, or none.
func (r *recovery) scanTolerantly(s *segment, bound int64) (int64, error) {
	epochs := r.pub.epochs.all()
	end, err := r.scanFrom(s, s.base)
	if r.tolerance == nil || err != nil && !isDamage(err) {
		return end, err
	}
	// Damage can inflate end where the scan reads only headers, or accepts gaps.
	torn, _ := errors.AsType[*logfile.Damage](err)
	inflated := torn != nil && (r.pub.gaps.Load() || r.point.Segment == s.base && torn.Pos < r.point.Position)
	if end >= min(bound, r.knownEnd()) && end <= bound && !inflated {
		return end, err
	}
	r.pub.epochs.publish(epochs)
	r.txns.from = min(r.txns.from, max(s.base, r.point.Offset))
	r.txns.marker = min(r.txns.marker, r.txns.from)
	return r.keepIntact(s, bound, r.knownEnd())
}

// keepIntact indexes the intact batches of s, and records the damage before offset durable. Like scan, it returns a
// *logfile.Damage for invalid data after that.
func (r *recovery) keepIntact(s *segment, bound, durable int64) (end int64, err error) {
	if err := s.forgetIndexes(); err != nil {
		return s.base, err
	}
	s.firstSeen, s.firstTime = r.dir.now(), record.NoTimestamp
	w := r.pub.walk(s, bound)
	defer w.release()
	w.newEpochs, end = r.newEpochs, s.base
	err = w.each(s.base, func(st stride) (bool, error) {
		if st.damage == nil {
			r.pub.epochs.assign(st.batch.LeaderEpoch(), st.batch.BaseOffset())
			end = w.offset
			return true, s.note(st.batch, st.at, r.writer.cfg.IndexIntervalBytes)
		}
		d := *st.damage
		switch {
		case d.From >= durable && d.Bytes == 0:
			return false, nil
		case d.From >= durable:
			return false, &logfile.Damage{Pos: d.Position, Reason: d.Reason}
		case d.To > durable:
			d.To, d.Bytes = durable, s.size.Load()-d.Position
		}
		end = d.To
		return end == w.offset, r.keepDamage(s, d, w.sc.Peek(d.endPosition()))
	})
	return end, err
}

// keepDamage accepts d if the leader epochs of its offsets are certain. after is the header that follows it, or nil.
func (r *recovery) keepDamage(s *segment, d Damage, after record.Batch) error {
	switch {
	case r.tolerance.Alone, d.To <= max(r.markedEnd, r.syncer.checkpoint.RecoveryPoint):
	case after != nil && after.LeaderEpoch() <= r.pub.epochs.latest():
	case r.reachesPoint && d.To <= r.point.Offset:
	default:
		return d.err()
	}
	s.report(d)
	if d.Bytes > 0 {
		return nil
	}
	return r.writer.requireReplay(s.base, none) // the transaction index of a missing segment is gone too
}

// hasPoint reports whether the files still hold a batch just before the commit log's recovery point. An older copy
// does not, even if the commit log has extended it.
func (r *recovery) hasPoint(segments []*segment) bool {
	s := segments[(&view{segments}).covering(r.point.Segment)]
	last := make([]byte, max(0, min(r.point.Position, record.HeaderSize)))
	n, _ := s.file.ReadAt(last, r.point.Position-int64(len(last)))
	return s.base == r.point.Segment && n == len(last) && (s.size.Load() == r.point.Position || bytes.Count(last, []byte{0}) < n)
}

// sealDamaged starts a new segment if the last one is damaged. Its name then records where the damaged one ends, so
// that no later recovery takes the damage for a torn write.
func (r *recovery) sealDamaged(segments []*segment, end int64) ([]*segment, error) {
	if segments[len(segments)-1].damaged() == nil {
		return segments, nil
	}
	s, err := r.dir.createSegment(end)
	if err != nil {
		return segments, err
	}
	r.writer.cleanMarker = false // settle removes it
	return append(segments, s), nil
}

// blameEpochs decides between the batch at an offset and leader-epoch-checkpoint, which may disagree. If two adjacent
// batches agree against the file, the file is damaged.
func (r *recovery) blameEpochs(v *view, offset int64) error {
	i := v.covering(offset)
	w := r.pub.walk(v.segments[i], r.pub.boundOf(v, i))
	defer w.release()
	return w.each(offset, func(st stride) (bool, error) {
		if st.damage == nil {
			return false, nil
		}
		if first := slices.Clone(w.sc.Peek(st.damage.Position)); first != nil && first.Magic() == 2 && !w.inEpoch(first) {
			second := w.sc.Peek(st.damage.Position + int64(first.Size()))
			if second != nil && second.Magic() == 2 && second.LeaderEpoch() == first.LeaderEpoch() && !w.inEpoch(second) {
				return false, &CorruptError{File: r.dir.file(logfile.EpochsFile), Reason: fmt.Sprintf("it does not assign offset %d to leader epoch %d, as %s does", first.BaseOffset(), first.LeaderEpoch(), w.s.name())}
			}
		}
		w.s.report(*st.damage)
		return false, nil
	})
}

// implausibleEpoch reports whether b, which sc has just read from the unsynced end of the log, has an epoch that no
// leader can have given it.
func (r *recovery) implausibleEpoch(b record.Batch, sc *logfile.Scanner) bool {
	before := r.pub.epochs.at(b.BaseOffset())
	if r.tolerance == nil || b.LeaderEpoch() == before || b.BaseOffset() < r.knownEnd() {
		return false
	}
	after := sc.Peek(sc.Pos)
	return b.LeaderEpoch() < before || b.LeaderEpoch() > r.tolerance.MaxEpoch || after != nil && after.Magic() == 2 && after.LeaderEpoch() < b.LeaderEpoch()
}

// markSynced leaves a clean-shutdown marker that matches no log, but tells recovery that damage before its end is not a
// torn write. It need not be synced. Its text is never shorter than the one that it replaces, so it is written in place.
func (y *syncer) markSynced() error {
	f, err := y.dir.fsys.OpenFile(y.dir.file(logfile.CleanFile), os.O_RDWR|os.O_CREATE)
	if err == nil {
		text := logfile.CleanMarker{End: y.flushed, ActiveBase: math.MaxInt64, ActiveSize: math.MaxInt64}.Encode()
		_, err = f.WriteAt(text, 0)
		err = joinClose(err, f)
	}
	y.marked = true
	if err != nil {
		return y.health.fail("record the synced end", err)
	}
	return nil
}
