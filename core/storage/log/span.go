package log

import (
	"cmp"
	"fmt"
	"io"
	"sync/atomic"
	"syscall"

	"github.com/quorate/quorate/core/storage/log/logfile"
)

// Span is a range of whole batches in a segment file. The file stays open until Release, even if the
// segment is deleted. SpanOf makes one that has no segment.
//
// A nil *Span is empty and supports all methods except Release.
type Span struct {
	fileRange
	request request
	file    spanFile
	done    atomic.Bool
}

// End returns an offset that is greater than that of the span's last record and at most
// the last offset of the next batch.
func (s *Span) End() int64 {
	if s == nil {
		return 0
	}
	return s.end
}

// Size returns the length in bytes.
func (s *Span) Size() int {
	if s == nil {
		return 0
	}
	return int(s.size)
}

// ReadAt reads from position at of the span.
func (s *Span) ReadAt(p []byte, at int64) (int, error) {
	left := int64(s.Size()) - at
	if left <= 0 {
		return 0, io.EOF
	}
	n, err := s.file.ReadAt(p[:min(int64(len(p)), left)], s.at+at)
	if err == nil && n < len(p) {
		err = io.EOF
	}
	return n, err
}

// Lend calls use with the first bytes between two positions of the span, as far as they are in the pool. It returns false
// if the very first is not. use must neither block nor keep the pieces.
func (s *Span) Lend(from, to int64, use func(pieces [][]byte)) bool {
	return s != nil && s.file.Lend(s.at+from, s.at+min(to, s.size), use)
}

// File returns the open file and the span's position in it, for sendfile. ok is false if it is not an
// operating system file.
func (s *Span) File() (file syscall.Conn, at int64, ok bool) {
	if s == nil {
		return nil, 0, false
	}
	file, ok = s.file.Conn(s.at + s.size)
	return file, s.at, ok
}

// Release releases the file.
func (s *Span) Release() {
	if !s.done.Swap(true) {
		_ = s.file.Release() // can only fail to close a deleted segment
	}
}

// Span is like Read, but returns the location of the batches instead of a copy, or nil if there are
// none. The caller must release it. A span that maxBytes cuts short may omit an index interval of batches that would fit.
func (l *Log) Span(from, upTo int64, maxBytes int, minOne bool) (*Span, error) {
	return l.span(request{from, upTo, maxBytes, minOne}, true)
}

// Locate is like Span, but may read only headers. It is for a caller that may replace the span before it sends one.
// The bytes must not be used until Intact has approved them.
func (l *Log) Locate(from, upTo int64, maxBytes int, minOne bool) (*Span, error) {
	return l.span(request{from, upTo, maxBytes, minOne}, false)
}

// Intact checks a span from Locate, except for what other spans have just checked (see sharedChecks).
// If it returns false, Span finds out what is wrong.
func (l *Log) Intact(s *Span) bool {
	return s == nil || s.segment == nil || l.reader.intact(&s.fileRange, s.request)
}

func (l *Log) span(q request, check bool) (*Span, error) {
	from, upTo := q.from, q.upTo
	l.pub.pages.Read(from)
	var found *Span
	err := l.reader.stable(func(v *view) error {
		if found != nil {
			found.Release() // left by an attempt on an outdated view
			found = nil
		}
		end := l.pub.end.Load()
		if start := l.pub.start.Load(); from < start || from > end {
			return fmt.Errorf("%w: %d is not between %d and %d", ErrOffsetOutOfRange, from, start, end)
		}
		q.upTo = min(upTo, end)
		r, err := l.reader.rangeOf(v, q, check)
		if err != nil || r.size <= 0 {
			return err
		}
		h, err := r.segment.file.Hold()
		if isNotExist(err) { // cached positions have hidden that the file is gone
			_, damage := l.reader.collect(v, q, nil)
			err = cmp.Or(damage, err)
		}
		if err != nil {
			return fmt.Errorf("read: %w", err)
		}
		found = &Span{fileRange: r, request: q, file: h}
		return nil
	})
	if err != nil && found != nil {
		found.Release()
		found = nil
	}
	return found, err
}

// Covers reports whether the batches of s are still part of the log as they are. If compaction or
// retention has removed them, AbortedTransactions may no longer list their transactions. Call it after
// AbortedTransactions.
func (l *Log) Covers(s *Span) bool {
	return s == nil || l.pub.view.Load().has(s.segment)
}

// fileRange is a part of a segment's file.
type fileRange struct {
	segment  *segment
	at, size int64
	end      int64 // see Span.End
	bound    int64 // the offset at which the segment ended
}

// rangeOf finds the batches of one segment. It walks the segment only if a search leaves any doubt.
func (r *reader) rangeOf(v *view, q request, check bool) (fileRange, error) {
	if q.from >= q.upTo {
		return fileRange{}, nil
	}
	if i := v.covering(q.from); v.segments[i].damaged() == nil {
		found, err := r.search(v, i, q)
		if err != nil && !isDamage(err) {
			return fileRange{}, err
		}
		if err == nil && (found.size <= 0 || !check || r.intact(&found, q)) {
			return found, nil
		}
	}
	return r.collect(v, q, nil)
}

// search finds batches of segment i through its index and their headers, and checks nothing.
func (r *reader) search(v *view, i int, q request) (found fileRange, err error) {
	s, bound := v.segments[i], r.pub.boundOf(v, i)
	size := s.size.Load()
	found = fileRange{segment: s, end: min(q.upTo, bound), bound: bound}
	if found.at, err = r.position(s, q.from, size, true); err != nil {
		return found, err
	}
	end := size
	if i == len(v.segments)-1 || bound > q.upTo {
		if end, err = r.position(s, q.upTo, size, false); err != nil {
			return found, err
		}
	}
	if end <= found.at {
		return found, &logfile.Damage{Pos: end, Reason: "no batch has the offsets"} // or they are a gap; a walk tells
	}
	if end-found.at > int64(q.maxBytes) {
		end, found.end, err = r.wholeBatches(s, found.at, q.maxBytes, size, q.minOne, found.end)
	}
	found.size = end - found.at
	return found, err
}

// position returns the position of the first batch at or after offset, or size if there is none. For a
// batch that straddles offset, it returns the start if within is set and the end otherwise. Results
// are cached, because tailing readers resume where they stopped and all stop at the same high
// watermark.
func (r *reader) position(s *segment, offset, size int64, within bool) (int64, error) {
	if at, ok := r.positions.find(s, offset); ok && at <= size {
		return at, nil
	}
	sc := s.headers(0, size)
	defer sc.Release()
	b, at, err := s.find(offset, sc)
	switch {
	case err != nil:
		return 0, err
	case b == nil:
		at = size
	case b.BaseOffset() < offset:
		if !within {
			at += int64(b.Size())
		}
		return at, nil // not a batch boundary, so not cached
	}
	r.positions.remember(s, offset, at)
	return at, nil
}

// farBytes is the size from which a span ends at an index entry. Looking for the last batch that fits would
// read a header beyond the kernel's read-ahead. In an uncached file that is a seek, and it restarts the read-ahead.
const farBytes = 256 << 10

// wholeBatches returns the end of the last batch that fits into maxBytes from at, or of one shortly before it;
// see farBytes. If none fits, it returns at, or the end of the first batch if minOne is set. next is the value for Span.End.
func (r *reader) wholeBatches(s *segment, at int64, maxBytes int, size int64, minOne bool, upTo int64) (end, next int64, err error) {
	limit := at + int64(maxBytes)
	n, e, err := s.lookup(size, func(e logfile.IndexEntry) bool { return int64(e.Position) > limit })
	if err != nil {
		return 0, 0, err
	}
	if int64(e.Position)-at >= farBytes {
		intact, err := s.offsets.confirms(n-1, e)
		if err != nil {
			return 0, 0, err
		}
		if intact {
			return int64(e.Position), min(s.base+int64(e.Relative), upTo), nil
		}
	}
	// Any other entry has to be checked against a header.
	sc := s.headers(max(at, int64(e.Position)), size)
	defer sc.Release()
	for indexed := int64(e.Position) > at; ; indexed = false {
		b, pos, err := sc.Next()
		if indexed && !s.agrees(e, b, err) {
			s.distrustIndex()
			sc.Pos = at
			continue
		}
		switch {
		case err != nil:
			return 0, 0, err
		case b == nil:
			return pos, upTo, nil
		case pos+int64(b.Size()) <= limit:
			continue
		case pos == at && minOne:
			return pos + int64(b.Size()), b.LastOffset() + 1, nil
		}
		r.positions.remember(s, b.BaseOffset(), pos) // the next read starts here
		return pos, b.BaseOffset(), nil
	}
}

// positionCache holds the batch boundaries at which readers recently stopped. A log without readers has
// no slots.
type positionCache struct {
	slots atomic.Pointer[[8]atomic.Pointer[cachedPosition]]
}

// cachedPosition is the position of a segment's first batch at or after offset. It never becomes
// stale, because truncation creates a new segment value.
type cachedPosition struct {
	segment *segment
	offset  int64
	at      int64
}

func (m *positionCache) slot(offset int64) *atomic.Pointer[cachedPosition] {
	if m.slots.Load() == nil {
		m.slots.CompareAndSwap(nil, new([8]atomic.Pointer[cachedPosition]))
	}
	return &m.slots.Load()[uint64(offset)*0x9e3779b97f4a7c15>>61]
}

func (m *positionCache) find(s *segment, offset int64) (at int64, ok bool) {
	k := m.slot(offset).Load()
	if k == nil || k.segment != s || k.offset != offset {
		return 0, false
	}
	return k.at, true
}

func (m *positionCache) remember(s *segment, offset, at int64) {
	m.slot(offset).Store(&cachedPosition{s, offset, at})
}
