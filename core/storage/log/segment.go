package log

import (
	"errors"
	"fmt"
	"math"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/core/storage/log/filecache"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/protocol/record"
)

// segment is one .log file and its indexes. The last segment of a log is active and grows; the others
// are sealed. Any goroutine may read the atomic fields.
type segment struct {
	location
	file    *filecache.File
	offsets *index
	times   *index
	txns    *txnIndex

	size    atomic.Int64             // bytes that are published
	damage  atomic.Pointer[[]Damage] // ascending and disjoint; nil if none is known
	maxTime atomic.Int64             // largest timestamp of a record, or record.NoTimestamp
	arrival atomic.Int64             // like maxTime, but counts empty batches, and the arrival of batches without a timestamp
	begun   atomic.Int64             // the earlier of firstTime and firstSeen in the cluster's time; 0 until the first batch

	// Guarded by writer.mu.
	maxTimeOffset int64     // last offset of the batch that has maxTime
	sinceIndex    int64     // bytes since the last entry of the offset index
	firstSeen     time.Time // when this process saw the first batch; zero until then
	firstTime     int64     // largest timestamp of the first batch, or record.NoTimestamp

	writtenBack int64 // write-back has been started up to this position; see cached.WriteBack

	indexDamaged atomic.Bool // an entry was wrong, so lookups bypass the indexes

	// Owned by the maintainer.
	sealedSynced   bool // sealed, and file and indexes are on stable storage
	snapshotSynced bool // the producer snapshot at base is on stable storage
}

// name returns the path of the .log file.
func (s *segment) name() string { return s.Path(logfile.LogSuffix) }

// headers returns a pooled scanner over the batch headers between two positions. The caller releases it.
func (s *segment) headers(pos, limit int64) *logfile.Scanner {
	return logfile.BorrowScanner(s.file, pos, limit, s.dir.maxBatch)
}

// note indexes batch b at position at and updates the largest timestamp.
func (s *segment) note(b record.Batch, at int64, indexInterval int) error {
	last := b.LastOffset()
	s.noteMaxTime(b)
	if s.sinceIndex > int64(indexInterval) {
		if s.offsets.full() {
			// Flush both: recovery resumes at the last offset entry in the file, and takes the largest
			// earlier timestamp from the time index.
			if err := s.offsets.flush(); err != nil {
				return err
			}
			if err := s.times.flush(); err != nil {
				return err
			}
		}
		if err := s.offsets.appendOffset(last-s.base, at); err != nil {
			return err
		}
		if err := s.noteTime(); err != nil {
			return err
		}
		s.sinceIndex = 0
	}
	s.sinceIndex += int64(b.Size())
	return nil
}

// noteMaxTime updates the largest timestamp. A batch emptied by compaction has a timestamp that
// belongs to no record.
func (s *segment) noteMaxTime(b record.Batch) {
	t := b.MaxTimestamp()
	s.noteArrival(t)
	if t > s.maxTime.Load() && b.Count() > 0 {
		s.maxTimeOffset = b.LastOffset()
		s.maxTime.Store(t)
	}
}

func (s *segment) noteArrival(millis int64) {
	if millis > s.arrival.Load() {
		s.arrival.Store(millis)
	}
}

// newest returns the time in milliseconds from which s ages: its largest record timestamp, else the
// time of its last batch, else record.NoTimestamp. Damage may hide the largest, so then the later time counts.
func (s *segment) newest() int64 {
	t := s.maxTime.Load()
	if t >= 0 && s.damaged() == nil {
		return t
	}
	return max(t, s.arrival.Load())
}

// noteTime adds the largest timestamp to the time index, if it is not there yet.
func (s *segment) noteTime() error {
	t := s.maxTime.Load()
	if t < 0 {
		return nil
	}
	e, ok, err := s.times.lastEntry()
	if err != nil && isDamage(err) {
		s.distrustIndex()
		return nil
	}
	if err != nil || ok && e.Timestamp >= t {
		return err
	}
	return s.times.appendTime(t, s.maxTimeOffset-s.base)
}

// flushIndexes writes both indexes to their files; the time index then ends with
// the largest timestamp.
func (s *segment) flushIndexes() error {
	if err := s.noteTime(); err != nil {
		return err
	}
	if err := s.offsets.flush(); err != nil {
		return err
	}
	return s.times.flush()
}

// sync makes a sealed segment durable.
func (s *segment) sync() error {
	if err := s.file.Sync(); err != nil {
		return err
	}
	if err := s.offsets.sync(); err != nil {
		return err
	}
	if err := s.times.sync(); err != nil {
		return err
	}
	return s.txns.sync()
}

// closeUntilUsed releases the segment's descriptors, because most files are not needed again after Open.
func (s *segment) closeUntilUsed() {
	s.file.CloseUntilUsed()
	s.offsets.file.CloseUntilUsed()
	s.times.file.CloseUntilUsed()
}

// close closes the segment's files, including the snapshot at its base.
func (s *segment) close() error {
	return errors.Join(s.file.Close(), s.offsets.close(), s.times.close(), s.txns.close(), s.dir.unsynced.discard(s.base))
}

// find returns the header and position of the first batch that ends at or after offset, or nil if
// there is none. The header is valid until the scanner moves.
func (s *segment) find(offset int64, sc *logfile.Scanner) (batch record.Batch, at int64, err error) {
	_, e, err := s.lookup(sc.Limit, func(e logfile.IndexEntry) bool { return s.base+int64(e.Relative) > offset })
	if err != nil {
		return nil, 0, err
	}
	sc.Pos = int64(e.Position)
	for _, d := range s.damaged() {
		if d.From <= offset && offset < d.To {
			return nil, 0, d.err()
		}
		if d.To <= offset && d.endPosition() > sc.Pos {
			e, sc.Pos = logfile.IndexEntry{}, min(d.endPosition(), sc.Limit)
		}
	}
	last := s.base - 1
	for {
		batch, at, err = sc.Next()
		if e.Position > 0 && !s.agrees(e, batch, err) {
			s.distrustIndex()
			e, sc.Pos = logfile.IndexEntry{}, 0
			continue
		}
		e = logfile.IndexEntry{}
		if err != nil || batch == nil {
			return batch, at, err
		}
		if batch.BaseOffset() <= last {
			return nil, 0, &logfile.Damage{Pos: at, Reason: fmt.Sprintf("the batch begins at offset %d, but the previous one ends with %d", batch.BaseOffset(), last)}
		}
		if last = batch.LastOffset(); last >= offset {
			return batch, at, nil
		}
	}
}

// truncated returns a copy of s that ends at position size and offset end. It shares the files, which
// are unchanged until cut.
func (s *segment) truncated(size, end int64) (*segment, error) {
	beyond := func(e logfile.IndexEntry) bool { return s.base+int64(e.Relative) >= end }
	var offsets, times int
	if !s.indexDamaged.Load() {
		var offsetsErr, timesErr error
		offsets, _, offsetsErr = s.offsets.search(beyond)
		times, _, timesErr = s.times.search(beyond)
		if err := errors.Join(offsetsErr, timesErr); err != nil {
			return nil, err
		}
	}
	txns, err := s.txns.truncated(end)
	if err != nil {
		return nil, err
	}
	c := &segment{
		location: s.location, file: s.file, snapshotSynced: s.snapshotSynced,
		offsets: s.offsets.truncated(offsets), times: s.times.truncated(times), txns: txns,
	}
	c.inheritFirst(s)
	c.size.Store(size)
	c.writtenBack = c.wholeUnits()
	c.indexDamaged.Store(s.indexDamaged.Load() && size > 0)
	c.maxTime.Store(record.NoTimestamp)
	c.arrival.Store(s.arrival.Load())
	return c, nil
}

// cut durably truncates the files to the segment's size.
func (s *segment) cut() error {
	if err := s.file.Truncate(s.size.Load()); err != nil {
		return err
	}
	if err := s.offsets.cut(); err != nil {
		return err
	}
	if err := s.times.cut(); err != nil {
		return err
	}
	if err := s.txns.cut(); err != nil {
		return err
	}
	return s.file.Sync()
}

// resume reads the batches after the last index entry to restore the state that appends need. It
// returns the offset after the last batch.
func (s *segment) resume(now time.Time) (end int64, err error) {
	e, _, err := s.offsets.lastEntry()
	if err != nil {
		return 0, err
	}
	t, ok, err := s.times.lastEntry()
	if err != nil {
		return 0, err
	}
	if ok {
		s.maxTime.Store(t.Timestamp)
		s.maxTimeOffset = s.base + int64(t.Relative)
	}
	sc := s.headers(int64(e.Position), s.size.Load())
	defer sc.Release()
	end = s.base
	for {
		b, at, err := sc.Next()
		if e.Position > 0 && end == s.base && !s.agrees(e, b, err) {
			return 0, errIndexDamaged
		}
		if err != nil {
			return 0, err
		}
		if b != nil && b.BaseOffset() < end {
			return 0, &logfile.Damage{Pos: at, Reason: fmt.Sprintf("the batch begins at offset %d, but the previous one ends with %d", b.BaseOffset(), end-1)}
		}
		if b == nil {
			s.sinceIndex = sc.Pos - int64(e.Position)
			break
		}
		if d := s.outOfRange(b, at); d != nil {
			return 0, d
		}
		end = b.LastOffset() + 1
		s.noteMaxTime(b)
		if at == 0 {
			s.noteFirst(b, now)
		}
	}
	if s.firstSeen.IsZero() && s.size.Load() > 0 {
		s.readFirst(now)
	}
	if ok {
		right, err := s.timeAgrees(t, s.size.Load())
		if err == nil && !right {
			err = errIndexDamaged
		}
		return end, err
	}
	return end, nil
}

// outOfRange reports damage if b's offset is too far from the base to be indexed. The batch's CRC does
// not cover its offset.
func (s *segment) outOfRange(b record.Batch, at int64) *logfile.Damage {
	if b.LastOffset()-s.base <= math.MaxInt32 {
		return nil
	}
	return &logfile.Damage{Pos: at, Reason: fmt.Sprintf("the batch ends with offset %d, too far beyond the file's base offset %d", b.LastOffset(), s.base)}
}

// errIndexDamaged means that an index has to be rebuilt.
var errIndexDamaged = errors.New("index is damaged")

// readFirst reads the first batch to determine the segment's age.
func (s *segment) readFirst(now time.Time) {
	s.firstSeen, s.firstTime = now, record.NoTimestamp
	sc := s.headers(0, s.size.Load())
	defer sc.Release()
	if b, _, err := sc.Next(); err == nil && b != nil {
		s.noteFirst(b, now)
	}
}

// noteFirst records the first batch, from which the segment ages.
func (s *segment) noteFirst(first record.Batch, now time.Time) {
	s.firstSeen, s.firstTime = now, first.MaxTimestamp()
	begun := s.dir.clock.Now().UnixMilli()
	if s.firstTime > 0 {
		begun = min(begun, s.firstTime)
	}
	s.begun.Store(begun)
}

// inheritFirst lets s age like the segment that it replaces.
func (s *segment) inheritFirst(old *segment) {
	s.firstSeen, s.firstTime = old.firstSeen, old.firstTime
	s.begun.Store(old.begun.Load())
}
