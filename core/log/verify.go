package log

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/quorate/quorate/core/log/logfile"
	"github.com/quorate/quorate/protocol/record"
)

// Data written by an earlier process may have rotted, and Open does not read it after a clean stop.
// Each range is therefore verified against its CRCs, without decompression, the first time it is
// served. Data written by this process is not verified again.

// rangeSet records which bytes of a segment, or which entries of a transaction index, have been
// verified.
type rangeSet struct {
	mu     sync.Mutex
	ranges []byteRange // ascending and disjoint
}

// byteRange is the half-open range [from, to).
type byteRange struct{ from, to int64 }

// maxCheckedRanges bounds a rangeSet. A forgotten range is verified again.
const maxCheckedRanges = 64

// covers reports whether all of [from, to) has been verified.
func (c *rangeSet) covers(from, to int64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range c.ranges {
		if r.from <= from && to <= r.to {
			return true
		}
	}
	return false
}

// add marks [from, to) as verified.
func (c *rangeSet) add(from, to int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := byteRange{from, to}
	c.ranges = slices.DeleteFunc(c.ranges, func(r byteRange) bool {
		if r.to < n.from || n.to < r.from {
			return false
		}
		n.from, n.to = min(n.from, r.from), max(n.to, r.to)
		return true
	})
	at, _ := slices.BinarySearchFunc(c.ranges, n, func(a, b byteRange) int { return int(min(max(a.from-b.from, -1), 1)) })
	c.ranges = slices.Insert(c.ranges, at, n)
	if len(c.ranges) > maxCheckedRanges {
		c.ranges = slices.Delete(c.ranges, 0, 1)
	}
}

// verify checks, once, the batches of s between positions at and end. Besides CRCs it checks offsets
// and leader epochs, which no CRC covers; all offsets must be below bound. It returns a
// *logfile.Damage on a mismatch.
//
// at is the result of a search for offset. If that search ended in a gap, the batches that it passed
// are verified too, because a damaged length can hide batches.
func (r *reader) verify(s *segment, offset, at, end, bound int64) error {
	end = min(end, s.trusted.Load())
	before := max(at-1, 0) // include the previous batch's last byte, to rule out hidden batches
	if before >= end || s.checked.covers(before, end) {
		return nil
	}
	gap, err := s.beginsAfter(offset, at)
	if err != nil || !gap && (at >= end || s.checked.covers(at, end)) {
		return err
	}
	_, e, err := s.lookup(end, func(e logfile.IndexEntry) bool {
		return int64(e.Position) > at || gap && s.base+int64(e.Relative) >= offset
	})
	if err != nil {
		return err
	}
	from := int64(e.Position)
	err = r.verifyFrom(s, from, at, end, bound)
	if _, damaged := errors.AsType[*logfile.Damage](err); damaged && from > 0 {
		// The index may be at fault, so try again without it.
		from = 0
		if err = r.verifyFrom(s, 0, at, end, bound); err == nil {
			s.distrustIndex()
		}
	}
	if err == nil {
		s.checked.add(from, end)
	}
	return err
}

// beginsAfter reports whether the batch at position at is missing or starts after offset. It ignores
// damage, which verifyFrom finds.
func (s *segment) beginsAfter(offset, at int64) (bool, error) {
	sc := s.headers(at, s.size.Load())
	defer sc.Release()
	b, _, err := sc.Next()
	if _, damaged := errors.AsType[*logfile.Damage](err); damaged {
		return false, nil
	}
	return err == nil && (b == nil || b.BaseOffset() > offset), err
}

// verifyFrom does the work of verify, starting at position from.
func (r *reader) verifyFrom(s *segment, from, at, end, bound int64) error {
	sc := logfile.BorrowVerifier(s.file, from, end, r.dir.maxBatch)
	defer sc.Release()
	last, met := s.base-1, from == at || at == end
	for {
		b, pos, err := sc.Next()
		switch {
		case err != nil:
			return err
		case b == nil && !met:
			return &logfile.Damage{Pos: at, Reason: "no batch begins here"}
		case b == nil:
			return s.verifyNext(last, end, bound)
		case b.BaseOffset() <= last || b.LastOffset() >= bound:
			return &logfile.Damage{Pos: pos, Reason: fmt.Sprintf("the batch has offsets %d to %d, which are not between %d and %d", b.BaseOffset(), b.LastOffset(), last, bound)}
		}
		if epoch := r.pub.epochs.at(b.BaseOffset()); epoch >= 0 && epoch != b.LeaderEpoch() {
			return &logfile.Damage{Pos: pos, Reason: fmt.Sprintf("the batch has leader epoch %d, "+logfile.EpochsFile+" says %d", b.LeaderEpoch(), epoch)}
		}
		met = met || pos == at
		last = b.LastOffset()
	}
}

// verifyNext checks that the batch at position at starts after offset last.
func (s *segment) verifyNext(last, at, bound int64) error {
	sc := s.headers(at, s.size.Load())
	defer sc.Release()
	b, _, err := sc.Next()
	if _, damaged := errors.AsType[*logfile.Damage](err); damaged {
		return nil // reported when that batch is read
	}
	if err == nil && b != nil && b.BaseOffset() <= last && b.LastOffset() < bound {
		return &logfile.Damage{Pos: at, Reason: fmt.Sprintf("the batch has offsets %d to %d, but the previous one ends with %d", b.BaseOffset(), b.LastOffset(), last)}
	}
	return err
}

// lookup searches the offset index like index.search, but returns the segment's start if the
// index is damaged. limit is the size that the reader has seen: an append adds index entries before it
// publishes its bytes.
func (s *segment) lookup(limit int64, after func(logfile.IndexEntry) bool) (n int, e logfile.IndexEntry, err error) {
	if s.indexDamaged.Load() {
		return 0, e, nil
	}
	return s.offsets.search(func(e logfile.IndexEntry) bool { return int64(e.Position) >= limit || after(e) })
}

// agrees reports whether b is the batch that the offset index entry e refers to.
func (s *segment) agrees(e logfile.IndexEntry, b record.Batch, err error) bool {
	_, damaged := errors.AsType[*logfile.Damage](err)
	return !damaged && (err != nil || b != nil && b.LastOffset() == s.base+int64(e.Relative))
}

// distrustIndex stops using the indexes of s. A clean close empties them, and the next Open rebuilds
// them.
func (s *segment) distrustIndex() {
	if s.indexDamaged.CompareAndSwap(false, true) {
		s.dir.log.Warn("index is damaged; ignoring it until it is rebuilt at the next start", "file", s.name())
	}
}

// timeAgrees reports whether the first limit bytes contain the batch and timestamp that a time index
// entry refers to.
func (s *segment) timeAgrees(t logfile.IndexEntry, limit int64) (bool, error) {
	sc := s.headers(0, limit)
	defer sc.Release()
	b, _, err := s.find(s.base+int64(t.Relative), sc)
	if _, damaged := errors.AsType[*logfile.Damage](err); damaged {
		return false, nil
	}
	return err == nil && b != nil && b.LastOffset() == s.base+int64(t.Relative) && b.MaxTimestamp() == t.Timestamp, err
}
