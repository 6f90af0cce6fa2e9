package log

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/quorate/quorate/core/log/logfile"
	"github.com/quorate/quorate/protocol/record"
)

// reader finds, verifies and reads batches without locking. It involves the writer only after an error:
// to wait for a change in progress, or to have a transaction index repaired.
type reader struct {
	dir    *directory
	health *health
	pub    *published
	writer *writer

	positions positionCache
}

// Read returns a copy of whole batches as they are on disk, starting with the one that contains offset
// from and excluding those that start at or after upTo. The result is at most maxBytes long, except
// that minOne admits a larger first batch (KIP-74).
//
// If there is nothing to read, as when from equals End, the result is empty. Read returns
// ErrOffsetOutOfRange if from is before Start or after End, and a *CorruptError for damaged data.
func (l *Log) Read(from, upTo int64, maxBytes int, minOne bool) ([]byte, error) {
	return l.AppendRead(nil, from, upTo, maxBytes, minOne)
}

// AppendRead is like Read, but appends to dst. maxBytes excludes the bytes already in dst.
func (l *Log) AppendRead(dst []byte, from, upTo int64, maxBytes int, minOne bool) ([]byte, error) {
	l.pub.pages.Read(from)
	var b []byte
	err := l.reader.stable(func(v *view) (err error) {
		end := l.pub.end.Load()
		if start := l.pub.start.Load(); from < start || from > end {
			return fmt.Errorf("%w: %d is not between %d and %d", ErrOffsetOutOfRange, from, start, end)
		}
		b, err = l.reader.read(v, dst, from, min(upTo, end), maxBytes, minOne)
		return err
	})
	if err != nil {
		return dst, err
	}
	return b, nil
}

// stable calls f with the current view. It retries if the view was replaced meanwhile, because f may
// then have read removed or overwritten data.
func (r *reader) stable(f func(v *view) error) error {
	for {
		if r.health.closed.Load() {
			return ErrClosed
		}
		v := r.pub.view.Load()
		err := f(v)
		if err != nil && !errors.Is(err, ErrOffsetOutOfRange) {
			r.writer.awaitChange() // a file may have been removed or replaced just ahead of the view
		}
		if r.pub.view.Load() == v {
			if (isClosed(err) || isNotExist(err)) && r.health.closed.Load() {
				return ErrClosed
			}
			return err
		}
	}
}

// read appends batches of one segment to dst.
func (r *reader) read(v *view, dst []byte, from, upTo int64, maxBytes int, minOne bool) ([]byte, error) {
	if from >= upTo {
		return dst, nil
	}
	begin := v.covering(from)
	for i, s := range v.segments[begin:] {
		size := s.size.Load()
		sc := s.headers(0, size)
		b, at, err := s.find(from, sc)
		if err != nil {
			sc.Release()
			return dst, s.corrupt(err)
		}
		if b == nil { // the segment ends before from
			sc.Release()
			if err := r.verify(s, from, size, size, r.pub.boundOf(v, begin+i)); err != nil {
				return dst, s.corrupt(err)
			}
			continue
		}
		base, first := b.BaseOffset(), b.Size()
		sc.Release()
		if base > from { // either a compaction gap or a damaged header
			if err := r.verify(s, from, at, at+int64(first), r.pub.boundOf(v, begin+i)); err != nil {
				return dst, s.corrupt(err)
			}
		}
		if base >= upTo || first > maxBytes && !minOne {
			return dst, nil
		}
		n := int(min(size-at, int64(max(first, maxBytes))))
		old := len(dst)
		if dst, err = s.read(dst, at, n, upTo); err != nil {
			return dst, err
		}
		if err := r.verify(s, from, at, at+int64(len(dst)-old), r.pub.boundOf(v, begin+i)); err != nil {
			return dst[:old], s.corrupt(err)
		}
		return dst, nil
	}
	return dst, nil
}

// read appends the whole batches before upTo among the n bytes at position at.
func (s *segment) read(dst []byte, at int64, n int, upTo int64) ([]byte, error) {
	old := len(dst)
	dst = slices.Grow(dst, n)[:old+n]
	if m, err := s.file.ReadAt(dst[old:], at); m < n {
		if err == nil || errors.Is(err, io.EOF) {
			err = io.ErrUnexpectedEOF
		}
		return dst[:old], fmt.Errorf("read %s: %w", s.name(), err)
	}
	whole := old
	for whole < len(dst) {
		b, _, err := record.Next(dst[whole:])
		if errors.Is(err, record.ErrShort) || err == nil && b.BaseOffset() >= upTo {
			break
		}
		if err != nil {
			return dst[:old], &CorruptError{File: s.name(), Offset: at + int64(whole-old), Reason: err.Error()}
		}
		whole += len(b)
	}
	return dst[:whole], nil
}

// corrupt converts a *logfile.Damage in s to a *CorruptError and returns other errors unchanged.
func (s *segment) corrupt(err error) error {
	if d, ok := errors.AsType[*logfile.Damage](err); ok {
		return &CorruptError{File: s.name(), Offset: d.Pos, Reason: d.Reason}
	}
	return err
}
