package log

import (
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/core/storage/wal"
	"github.com/quorate/quorate/protocol/record"
)

// resume opens a durable segment that must end at wantEnd. It reads only the end of the file, unless
// an index has to be rebuilt.
func (r *recovery) resume(s *segment, wantEnd int64) error {
	err := r.resumeIntact(s, wantEnd)
	if r.tolerance == nil || !isDamage(err) {
		return err
	}
	if _, err := r.keepIntact(s, wantEnd, wantEnd); err != nil {
		return err
	}
	return s.saveIndexes()
}

// saveIndexes makes the offset index and the time index durable.
func (s *segment) saveIndexes() error {
	if err := s.flushIndexes(); err != nil {
		return err
	}
	if err := s.offsets.sync(); err != nil {
		return err
	}
	return s.times.sync()
}

func (r *recovery) resumeIntact(s *segment, wantEnd int64) error {
	usable, err := s.loadIndexes()
	if err != nil {
		return err
	}
	var end int64
	if usable {
		end, err = s.resume(r.dir.now())
		usable = !errors.Is(err, errIndexDamaged)
	}
	if !usable {
		r.dir.log.Warn("rebuilding index", "dir", r.dir.path, "base_offset", s.base)
		r.epochsComplete = true // a durable segment's epochs are already on file
		end, err = r.scan(s, s.base)
		r.epochsComplete = false
		if err == nil {
			err = s.saveIndexes()
		}
	}
	if err != nil {
		return s.corrupt(err)
	}
	if end != wantEnd {
		return &CorruptError{File: s.name(), Offset: s.size.Load(), Reason: fmt.Sprintf("the file ends with offset %d instead of %d, where the log continues", end, wantEnd)}
	}
	return nil
}

// loadIndexes opens the index files. usable is false if they do not match the segment.
func (s *segment) loadIndexes() (usable bool, err error) {
	for _, x := range []*index{s.offsets, s.times} {
		size, err := x.size()
		if err != nil {
			return false, err
		}
		if size%int64(x.width) != 0 {
			return false, nil
		}
		x.buffer.Store(emptyBuffer(int(size / int64(x.width))))
		x.synced.Store(size / int64(x.width))
		e, ok, err := x.lastEntry()
		if err != nil {
			return false, err
		}
		if ok && (int64(e.Position) >= s.size.Load() || e.Timestamp < 0) {
			return false, nil
		}
	}
	// A segment with timestamps always has a time index. For a segment without timestamps, the
	// needless rebuild only costs a scan.
	return s.times.count() > 0 || s.size.Load() == 0, nil
}

// scan verifies a segment and rebuilds its indexes and epochs. It returns the offset after the last
// valid batch, and a *logfile.Damage if invalid data follows.
func (r *recovery) scan(s *segment, end int64) (int64, error) {
	if err := s.forgetIndexes(); err != nil {
		return end, err
	}
	return r.walk(s, &logfile.Scanner{File: s.file, Limit: s.size.Load(), MaxBatch: r.dir.maxBatch, Verify: true}, end)
}

// forgetIndexes empties the indexes, and discards everything derived from them.
func (s *segment) forgetIndexes() error {
	s.indexDamaged.Store(false)
	s.maxTime.Store(record.NoTimestamp)
	s.maxTimeOffset, s.sinceIndex, s.firstSeen = 0, 0, time.Time{}
	if err := s.offsets.rewrite(); err != nil {
		return err
	}
	return s.times.rewrite()
}

// walk checks and indexes the batches of sc, which must continue from offset end.
func (r *recovery) walk(s *segment, sc *logfile.Scanner, end int64) (int64, error) {
	for {
		b, at, err := sc.Next()
		if b == nil || err != nil {
			return end, err
		}
		if b.BaseOffset() < end || b.BaseOffset() > end && !r.syncer.checkpoint.Gaps {
			return end, &logfile.Damage{Pos: at, Reason: fmt.Sprintf("the batch begins at offset %d instead of %d", b.BaseOffset(), end)}
		}
		if d := s.outOfRange(b, at); d != nil {
			return end, d
		}
		if err := r.checkBatchEpoch(b, at, sc); err != nil {
			return end, err
		}
		if at == 0 {
			s.noteFirst(b, r.dir.now())
		}
		if err := s.note(b, at, r.writer.cfg.IndexIntervalBytes); err != nil {
			return end, err
		}
		if sc.Verify && b.IsControl() && b.BaseOffset() >= r.syncer.checkpoint.Start {
			r.txns.marker = min(r.txns.marker, b.BaseOffset())
		}
		r.pub.epochs.assign(b.LeaderEpoch(), b.BaseOffset())
		end = b.LastOffset() + 1
	}
}

// checkBatchEpoch checks the leader epoch of the batch that sc has just read.
func (r *recovery) checkBatchEpoch(b record.Batch, at int64, sc *logfile.Scanner) error {
	if known, ok := r.pub.epochs.mustBe(b.BaseOffset(), r.epochsComplete || b.BaseOffset() < r.newEpochs); ok && known != b.LeaderEpoch() {
		return &logfile.Damage{Pos: at, Reason: fmt.Sprintf("the batch has leader epoch %d, "+logfile.EpochsFile+" says %d", b.LeaderEpoch(), known)}
	}
	if latest := max(0, r.pub.epochs.latest()); r.salvage && (b.LeaderEpoch() < latest || b.LeaderEpoch() > r.maxEpoch) {
		return &logfile.Damage{Pos: at, Reason: fmt.Sprintf("the batch has leader epoch %d, which is not between %d and %d", b.LeaderEpoch(), latest, r.maxEpoch)}
	}
	if r.implausibleEpoch(b, sc) {
		return &logfile.Damage{Pos: at, Reason: fmt.Sprintf("the batch has leader epoch %d, which is out of order", b.LeaderEpoch())}
	}
	return nil
}

// scanFrom is like scan, but reads only headers before the recovery point.
func (r *recovery) scanFrom(s *segment, end int64) (int64, error) {
	p := r.point
	if p.Segment != s.base || p.Position > s.size.Load() {
		r.txns.from = min(r.txns.from, s.base)
		return r.scan(s, end)
	}
	usable, err := s.loadIndexPrefix(p)
	if err != nil || !usable {
		r.txns.from = min(r.txns.from, s.base)
		return r.rescan(s, end, err)
	}
	r.txns.from = min(r.txns.from, p.Offset)
	end, from, err := s.resumeAt(p)
	if errors.Is(err, errIndexDamaged) {
		return r.rescan(s, s.base, nil)
	}
	if err != nil {
		return end, err
	}
	if end, err = r.walk(s, &logfile.Scanner{File: s.file, Pos: from, Limit: p.Position, MaxBatch: r.dir.maxBatch}, end); err != nil {
		return end, err
	}
	if r.tolerance != nil && end != p.Offset {
		return s.base, &logfile.Damage{Pos: from, Reason: fmt.Sprintf("the synced batches end at offset %d instead of %d", end, p.Offset)}
	}
	if s.firstSeen.IsZero() && p.Position > 0 {
		s.readFirst(r.dir.now())
	}
	return r.walk(s, &logfile.Scanner{File: s.file, Pos: p.Position, Limit: s.size.Load(), MaxBatch: r.dir.maxBatch, Verify: true}, end)
}

// rescan falls back to a full scan because the indexes are unusable.
func (r *recovery) rescan(s *segment, end int64, err error) (int64, error) {
	if err != nil {
		return end, err
	}
	r.dir.log.Warn("rebuilding index", "dir", r.dir.path, "base_offset", s.base)
	return r.scan(s, end)
}

// loadIndexPrefix loads the index entries that were durable at p. usable is false if they are missing.
func (s *segment) loadIndexPrefix(p wal.Point) (usable bool, err error) {
	usable, err = s.offsets.loadPrefix(p.OffsetEntries, p.Position)
	if err != nil || !usable {
		return false, err
	}
	return s.times.loadPrefix(p.TimeEntries, p.Position)
}

// loadPrefix keeps the first n entries of the file, which must refer to batches before position.
func (x *index) loadPrefix(n int, position int64) (usable bool, err error) {
	size, err := x.size()
	if err != nil || size < int64(n*x.width) {
		return false, err
	}
	if err := x.file.Truncate(int64(n * x.width)); err != nil {
		return false, err
	}
	x.buffer.Store(emptyBuffer(n))
	x.synced.Store(int64(n))
	e, ok, err := x.lastEntry()
	return err == nil && (!ok || int64(e.Position) < position && e.Timestamp >= 0), err
}

// resumeAt restores the segment's state from its last index entries, and returns the offset and
// position at which indexing continues.
func (s *segment) resumeAt(p wal.Point) (end, from int64, err error) {
	e, ok, err := s.offsets.lastEntry()
	if err != nil {
		return s.base, 0, err
	}
	if !ok {
		return s.base, 0, s.times.rewrite()
	}
	t, ok, err := s.times.lastEntry()
	if err != nil {
		return s.base, 0, err
	}
	if ok {
		s.maxTime.Store(t.Timestamp)
		s.maxTimeOffset = s.base + int64(t.Relative)
	}
	sc := &logfile.Scanner{File: s.file, Pos: int64(e.Position), Limit: p.Position, MaxBatch: s.dir.maxBatch}
	b, _, err := sc.Next()
	if !s.agrees(e, b, err) {
		return s.base, 0, errIndexDamaged
	}
	if err != nil {
		return s.base, 0, err
	}
	if ok && int64(t.Relative) <= int64(e.Relative) {
		if right, err := s.timeAgrees(t, p.Position); err != nil || !right {
			return s.base, 0, errors.Join(err, errIndexDamaged)
		}
	}
	s.sinceIndex = int64(b.Size())
	s.noteMaxTime(b)
	return b.LastOffset() + 1, sc.Pos, nil
}
