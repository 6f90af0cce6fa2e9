package log

import (
	"errors"

	"github.com/quorate/quorate/core/log/logfile"
	"github.com/quorate/quorate/protocol/record"
)

// OffsetForTime returns the first record whose timestamp is ts (milliseconds) or
// later, and its leader epoch. found is false if there is none. It decompresses
// one batch, within record.DefaultDecompressLimits.
func (l *Log) OffsetForTime(ts int64) (offset, timestamp int64, epoch int32, found bool, err error) {
	err = l.reader.stable(func(v *view) error {
		offset, timestamp, epoch, found = -1, record.NoTimestamp, -1, false
		for _, s := range v.segments {
			if s.maxTime.Load() < ts {
				continue
			}
			var err error
			offset, timestamp, epoch, found, err = s.offsetForTime(ts, l.pub.start.Load(), l.pub.end.Load())
			if err != nil || found {
				return s.corrupt(err)
			}
		}
		return nil
	})
	return offset, timestamp, epoch, found, err
}

// MaxTimestamp returns the first record with the largest timestamp of the log.
// found is false if no record has one.
func (l *Log) MaxTimestamp() (offset, timestamp int64, epoch int32, found bool, err error) {
	largest := record.NoTimestamp
	for _, s := range l.pub.view.Load().segments {
		largest = max(largest, s.maxTime.Load())
	}
	if largest < 0 {
		return -1, record.NoTimestamp, -1, false, nil
	}
	if offset, timestamp, epoch, found, err = l.OffsetForTime(largest); found || err != nil {
		return offset, timestamp, epoch, found, err
	}
	// That record lies before Start, in a segment that has not been deleted yet.
	if largest, err = l.reader.largestReadableTime(); err != nil || largest < 0 {
		return -1, record.NoTimestamp, -1, false, err
	}
	return l.OffsetForTime(largest)
}

// largestReadableTime returns the largest timestamp from the log's start on, or record.NoTimestamp. It
// scans the batch headers of one segment.
func (r *reader) largestReadableTime() (largest int64, err error) {
	err = r.stable(func(v *view) (err error) {
		start := r.pub.start.Load()
		segments := v.segments[v.covering(start):]
		largest, err = segments[0].largestTimeFrom(start)
		for _, s := range segments[1:] {
			largest = max(largest, s.maxTime.Load())
		}
		return segments[0].corrupt(err)
	})
	return largest, err
}

// largestTimeFrom returns the largest timestamp of the records from offset start on.
func (s *segment) largestTimeFrom(start int64) (int64, error) {
	sc := s.headers(0, s.size.Load())
	defer sc.Release()
	largest := record.NoTimestamp
	b, at, err := s.find(start, sc)
	for ; err == nil && b != nil; b, at, err = sc.Next() {
		if b.BaseOffset() < start {
			whole, err := s.readBatch(b, at)
			if err != nil {
				return 0, err
			}
			largest = largestRecordTime(whole, start)
		} else if b.Count() > 0 {
			largest = max(largest, b.MaxTimestamp())
		}
	}
	return largest, err
}

// largestRecordTime returns the largest timestamp in b from offset start on. If the records are
// unreadable, the batch's timestamp stands in, as it does in firstRecord.
func largestRecordTime(b record.Batch, start int64) int64 {
	largest := record.NoTimestamp
	for r, err := range b.Records(record.DefaultDecompressLimits()) {
		if err != nil {
			return b.MaxTimestamp()
		}
		if r.Offset >= start {
			largest = max(largest, r.Timestamp)
		}
	}
	return largest
}

// offsetForTime returns the first record between start and end whose timestamp is ts
// or later, and its leader epoch.
func (s *segment) offsetForTime(ts, start, end int64) (offset, timestamp int64, epoch int32, found bool, err error) {
	offset, timestamp, epoch = -1, record.NoTimestamp, -1
	// Everything up to the last entry below ts is too old.
	var t logfile.IndexEntry
	if !s.indexDamaged.Load() {
		// An append adds its index entries before it publishes its end.
		t, err = s.times.last(func(e logfile.IndexEntry) bool { return e.Timestamp >= ts || s.base+int64(e.Relative) >= end })
	}
	if err == nil && t != (logfile.IndexEntry{}) && s.trusted.Load() > 0 && s.base+int64(t.Relative) > start {
		var right bool
		if right, err = s.timeAgrees(t, s.size.Load()); !right {
			s.distrustIndex()
			t = logfile.IndexEntry{}
		}
	}
	if err != nil {
		return offset, timestamp, epoch, false, err
	}
	sc := s.headers(0, s.size.Load())
	defer sc.Release()
	from := max(start, s.base+int64(t.Relative))
	b, at, err := s.find(from, sc)
	for ; err == nil && b != nil; b, at, err = sc.Next() {
		if b.BaseOffset() >= end {
			break
		}
		// A batch has a timestamp even if it has no readable records.
		if b.MaxTimestamp() < ts || b.Count() == 0 {
			continue
		}
		whole, err := s.readBatch(b, at)
		if err != nil {
			return offset, timestamp, epoch, false, err
		}
		offset, timestamp, found, err = firstRecord(whole, ts, start)
		if err != nil || found {
			return offset, timestamp, whole.LeaderEpoch(), found, err
		}
	}
	return -1, record.NoTimestamp, -1, false, err
}

// firstRecord returns the first record of b from offset start on with timestamp
// ts or later.
func firstRecord(b record.Batch, ts, start int64) (offset, timestamp int64, found bool, err error) {
	offset, timestamp, found, err = b.FirstSince(start, ts, record.DefaultDecompressLimits())
	switch {
	case errors.Is(err, record.ErrMalformed):
		// The CRC is valid, so the client wrote it that way. Fall back to the batch header.
		return max(b.BaseOffset(), start), b.MaxTimestamp(), true, nil
	case err != nil || !found:
		return -1, record.NoTimestamp, false, err
	}
	return offset, timestamp, true, nil
}
