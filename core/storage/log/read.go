package log

import (
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log/logfile"
)

// reader finds, verifies and reads batches without locking. It involves the writer only after an error:
// to wait for a change in progress, or to have a transaction index repaired.
type reader struct {
	dir    *directory
	health *health
	pub    *published
	writer *writer

	positions positionCache
	checks    atomic.Pointer[sharedChecks] // nil unless a large span was checked recently
}

// Read returns a copy of whole batches as they are on disk, starting with the one that contains offset
// from and excluding those that start at or after upTo. The result is at most maxBytes long, except
// that minOne admits a larger first batch (KIP-74).
//
// If there is nothing to read, as when from equals End, the result is empty. Read returns
// ErrOffsetOutOfRange if from is before Start or after End, and a *CorruptError if from is damaged.
// Every batch is checked as it is read, and the result ends before any damage.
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
		b = dst
		_, err = l.reader.collect(v, request{from, min(upTo, end), maxBytes, minOne}, &b)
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

// request holds the arguments of Read.
type request struct {
	from, upTo int64
	maxBytes   int
	minOne     bool
}

// collect finds intact batches of one segment by walking it, and appends them to dst unless that is nil. With a
// *CorruptError, the range's end is that of the damage.
func (r *reader) collect(v *view, q request, dst *[]byte) (fileRange, error) {
	if q.from >= q.upTo {
		return fileRange{}, nil
	}
	i := v.covering(q.from)
	w := r.pub.walk(v.segments[i], r.pub.boundOf(v, i))
	defer w.release()
	w.sc.HeadersOnly = dst == nil
	found := fileRange{segment: w.s, end: q.upTo, bound: w.bound}
	err := w.each(q.from, func(st stride) (bool, error) {
		first := found.size == 0
		if d := st.damage; d != nil {
			r.report(w.s, *d)
			if !first {
				return false, nil
			}
			found.end = min(d.To, q.upTo)
			return false, d.err()
		}
		size := found.size + int64(st.batch.Size())
		if st.batch.BaseOffset() >= q.upTo || size > int64(q.maxBytes) && (!first || !q.minOne) {
			return false, nil
		}
		found.at, found.size, found.end = st.at-found.size, size, w.offset
		if dst != nil {
			*dst = append(*dst, st.batch...)
		}
		return w.offset < q.upTo && size < int64(q.maxBytes), nil
	})
	return found, err
}

// corrupt converts a *logfile.Damage or a failed read of s to a *CorruptError and returns other errors unchanged.
func (s *segment) corrupt(err error) error {
	if d, ok := errors.AsType[*logfile.Damage](err); ok {
		return &CorruptError{File: s.name(), Offset: d.Pos, Reason: d.Reason}
	}
	if disk.IsUnreadable(err) {
		return &CorruptError{File: s.name(), Reason: err.Error()}
	}
	return err
}
