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

// Read returns whole batches, as they are on disk, beginning with the one that
// holds offset from, of which it may be the middle. No batch begins at upTo or
// later. Together they are at most maxBytes; with minOne the first comes even if
// it is larger (KIP-74). The bytes are the caller's.
//
// Nothing to read, from = End included, is no error and no bytes. Errors:
// ErrOffsetOutOfRange if from is before Start or after End, *CorruptError.
func (l *Log) Read(from, upTo int64, maxBytes int, minOne bool) ([]byte, error) {
	return l.AppendRead(nil, from, upTo, maxBytes, minOne)
}

// AppendRead is Read into the caller's buffer: it appends to dst, which grows if
// it must. maxBytes does not count what dst has already.
func (l *Log) AppendRead(dst []byte, from, upTo int64, maxBytes int, minOne bool) ([]byte, error) {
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

// stable calls f with the view, again if that changed meanwhile: what f read may
// then have been taken away or overwritten under its hands.
func (r *reader) stable(f func(v *view) error) error {
	for {
		if r.health.closed.Load() {
			return ErrClosed
		}
		v := r.pub.view.Load()
		err := f(v)
		if err != nil && !errors.Is(err, ErrOffsetOutOfRange) {
			r.writer.awaitChange() // a file that was opened again may be gone, or another: then the view is about to change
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
		if base > from { // what was compacted away, or it is not what the header says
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
		return dst[:old], fmt.Errorf("read %s: %w", s.name, err)
	}
	whole := old
	for whole < len(dst) {
		b, _, err := record.Next(dst[whole:])
		if errors.Is(err, record.ErrShort) || err == nil && b.BaseOffset() >= upTo {
			break
		}
		if err != nil {
			return dst[:old], &CorruptError{File: s.name, Offset: at + int64(whole-old), Reason: err.Error()}
		}
		whole += len(b)
	}
	return dst[:whole], nil
}

// corrupt makes damage in s a *CorruptError.
func (s *segment) corrupt(err error) error {
	if d, ok := errors.AsType[*logfile.Damage](err); ok {
		return &CorruptError{File: s.name, Offset: d.Pos, Reason: d.Reason}
	}
	return err
}
