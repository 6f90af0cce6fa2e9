package log

import (
	"errors"
	"fmt"
	"io"
	"math"

	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/protocol/record"
)

// NextRecord skips empty batches and transaction markers in a compacted log, and returns the first
// offset at or after from where a consumer receives a record. Many clients never move past a response
// without records. Followers need those batches and do not use NextRecord.
//
// If no record follows before upTo, it returns from. The errors are those of Read.
func (l *Log) NextRecord(from, upTo int64) (next int64, err error) {
	if !l.pub.gaps.Load() || from >= upTo {
		return from, nil
	}
	err = l.reader.stable(func(v *view) (err error) {
		next, err = l.reader.nextRecord(v, from, min(upTo, l.pub.end.Load()))
		return err
	})
	return next, err
}

func (r *reader) nextRecord(v *view, from, upTo int64) (next int64, err error) {
	first := v.covering(from)
	if v.segments[first].seemsToHaveRecord(from) {
		return from, nil
	}
	// Damage could make a batch look as if it had no records, so those that are passed are checked.
	next, found := from, false
	for i := first; i < len(v.segments) && v.segments[i].base < upTo && !found && err == nil; i++ {
		err = r.visit(v, i, from, func(b record.Batch, at int64) (more bool, err error) {
			if b.BaseOffset() >= upTo {
				return false, nil
			}
			if found, err = v.segments[i].hasRecord(b, at, from); found {
				next = max(from, b.BaseOffset())
			}
			return !found && b.LastOffset()+1 < upTo, err
		})
	}
	return next, err
}

// seemsToHaveRecord reports whether an unchecked header claims a record at offset.
func (s *segment) seemsToHaveRecord(offset int64) bool {
	sc := s.headers(0, s.size.Load())
	defer sc.Release()
	b, _, err := s.find(offset, sc)
	return err == nil && b != nil && b.Count() > 0 && !b.IsControl() &&
		(b.BaseOffset() == offset || b.BaseOffset() < offset && b.Count() > b.LastOffsetDelta())
}

// hasRecord reports whether the batch with header b at position at has a record at
// offset from or later.
func (s *segment) hasRecord(b record.Batch, at, from int64) (bool, error) {
	if b.Count() == 0 || b.IsControl() {
		return false, nil
	}
	if b.BaseOffset() >= from || b.Count() > b.LastOffsetDelta() {
		return true, nil
	}
	whole, err := s.readBatch(b, at)
	if err != nil {
		return false, err
	}
	_, _, found, err := whole.FirstSince(from, math.MinInt64, record.DefaultDecompressLimits())
	if errors.Is(err, record.ErrMalformed) {
		return true, nil // the producer wrote it that way, so consumers receive it as is
	}
	return found, err
}

// readBatch reads the batch with header b at position at.
func (s *segment) readBatch(b record.Batch, at int64) (record.Batch, error) {
	whole := make(record.Batch, b.Size())
	if _, err := io.ReadFull(io.NewSectionReader(s.file, at, int64(len(whole))), whole); err != nil {
		return nil, fmt.Errorf("read %s: %w", s.name(), err)
	}
	if !whole.CheckCRC() {
		return nil, &logfile.Damage{Pos: at, Reason: "CRC does not match"}
	}
	return whole, nil
}
