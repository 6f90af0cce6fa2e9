package log

import (
	"errors"

	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/protocol/record"
)

// OffsetForTime returns the first record whose timestamp is ts (milliseconds) or
// later, and its leader epoch. found is false if there is none. It decompresses
// one batch, within record.DefaultDecompressLimits.
func (l *Log) OffsetForTime(ts int64) (offset, timestamp int64, epoch int32, found bool, err error) {
	err = l.reader.stable(func(v *view) error {
		offset, timestamp, epoch, found = -1, record.NoTimestamp, -1, false
		for i, s := range v.segments {
			if s.maxTime.Load() < ts {
				continue
			}
			var err error
			if offset, timestamp, epoch, found, err = l.reader.offsetForTime(v, i, ts); err != nil {
				return err
			} else if found {
				break
			}
		}
		// The indexes may lack the timestamps of damage, so the answer may lie in any that comes just before it.
		for _, d := range l.Damage() {
			if d.To == offset || !found && d.To == l.End() {
				return d.err()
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
// reads one segment.
func (r *reader) largestReadableTime() (largest int64, err error) {
	err = r.stable(func(v *view) (err error) {
		start := r.pub.start.Load()
		segments := v.segments[v.covering(start):]
		largest, err = r.largestTimeFrom(v, start)
		for _, s := range segments[1:] {
			largest = max(largest, s.maxTime.Load())
		}
		return err
	})
	return largest, err
}

// largestTimeFrom returns the largest timestamp from offset start to the end of its segment.
func (r *reader) largestTimeFrom(v *view, start int64) (int64, error) {
	i, largest := v.covering(start), record.NoTimestamp
	err := r.visit(v, i, start, func(b record.Batch, at int64) (bool, error) {
		if b.BaseOffset() < start {
			whole, err := v.segments[i].readBatch(b, at)
			if err != nil {
				return false, err
			}
			largest = largestRecordTime(whole, start)
		} else if b.Count() > 0 {
			largest = max(largest, b.MaxTimestamp())
		}
		return true, nil
	})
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

// offsetForTime implements Log.OffsetForTime for segment i.
func (r *reader) offsetForTime(v *view, i int, ts int64) (offset, timestamp int64, epoch int32, found bool, err error) {
	s, start, end := v.segments[i], r.pub.start.Load(), r.pub.end.Load()
	from, err := s.olderUpTo(ts, start, end)
	if err == nil {
		err = r.visit(v, i, from, func(b record.Batch, at int64) (bool, error) {
			if b.BaseOffset() >= end {
				return false, nil
			}
			// A batch has a timestamp even if it has no readable records.
			if b.MaxTimestamp() < ts || b.Count() == 0 {
				return true, nil
			}
			whole, err := s.readBatch(b, at)
			if err == nil {
				epoch = b.LeaderEpoch()
				offset, timestamp, found, err = firstRecord(whole, ts, start)
			}
			return !found, err
		})
	}
	if !found {
		return -1, record.NoTimestamp, -1, false, err
	}
	return offset, timestamp, epoch, true, err
}

// olderUpTo returns an offset between start and end before which all records of s are older than ts.
func (s *segment) olderUpTo(ts, start, end int64) (int64, error) {
	if s.indexDamaged.Load() {
		return start, nil
	}
	// An append adds its index entries before it publishes its end.
	t, err := s.times.last(func(e logfile.IndexEntry) bool { return e.Timestamp >= ts || s.base+int64(e.Relative) >= end })
	offset, right := s.base+int64(t.Relative), err == nil
	if right && t != (logfile.IndexEntry{}) && offset > start {
		right, err = s.timeAgrees(t, s.size.Load())
	}
	if right || err != nil && !isDamage(err) {
		return max(start, offset), err
	}
	s.distrustIndex()
	return start, nil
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
