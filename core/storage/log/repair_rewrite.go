package log

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"math"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/protocol/record"
)

// mended is the replacement of one damaged segment.
type mended struct {
	replacement
	policy      RepairPolicy
	pub         *published
	cfg         Config
	truncations int // see pruner.truncations
	own         *ownCopy
	freshStart  int64 // the log's start if everything before it is dropped, or 0; see chooseStart

	out    *bufio.Writer
	offset int64   // the offset after what has been written
	sparse bool    // some offsets have no record
	full   bool    // the offsets from offset up to end need a segment of their own
	kept   *Damage // the last damage whose bytes were carried over

	skipped []Damage
	zeroed  bool // sectors that could not be read, and that no replica could replace, have become zeros
}

func (m *mended) discard() error {
	return errors.Join(m.cleaned.close(), m.cleaned.dir.removeCleaned(m.cleaned.base))
}

// chooseStart decides whether the first segment keeps its deleted records, which no other replica serves. With only
// some of them, or with another replica's markers, a transaction could stay open permanently. The log then forgets all
// that came before its start, like a new replica.
func (m *mended) chooseStart(recopy bool) error {
	s, start := m.old[0], m.pub.start.Load()
	if s.base <= start && recopy {
		m.freshStart = start
	}
	if s.base >= start || recopy {
		return nil
	}
	w := m.pub.walk(s, m.end)
	defer w.release()
	return w.each(s.base, func(st stride) (bool, error) {
		if st.damage != nil {
			m.freshStart = start
		}
		return st.damage == nil && w.offset < start, nil
	})
}

// write fills the new segment from source and syncs it.
func (m *mended) write(ctx context.Context, source Source) error {
	s, old := m.cleaned, m.old[0]
	if err := s.dir.removeCleaned(s.base); err != nil {
		return err
	}
	if err := s.file.Create(); err != nil {
		return err
	}
	m.out = bufio.NewWriterSize(io.NewOffsetWriter(s.file, 0), cleanChunk)
	defer func() { m.out = nil }() // a recopy holds many segments
	for from := max(s.base, m.freshStart); from < m.end && !m.full; {
		p, err := source(ctx, from, m.end)
		if size := s.size.Load(); err == nil && size > old.size.Load() { // the other replica may have far more
			err = old.checkRoom(size)
		}
		switch {
		case err != nil:
		case !p.Missing:
			err = m.addAll(p.Batches)
		default:
			err = m.lack(from, p.Next)
		}
		if err != nil {
			return err
		}
		from = p.Next
	}
	if !m.full { // a segment ends where the next one begins
		if err := m.pad(m.end-1, m.end); err != nil {
			return err
		}
	}
	s.sealedSynced, s.snapshotSynced = true, true
	s.inheritFirst(old)
	s.noteArrival(old.arrival.Load())
	if err := m.out.Flush(); err != nil {
		return err
	}
	if err := s.flushIndexes(); err != nil {
		return err
	}
	return s.sync()
}

func (m *mended) addAll(batches []byte) error {
	for len(batches) > 0 && !m.full {
		b, rest, err := record.Next(batches)
		switch {
		case err != nil:
		case m.overflows(b):
			m.full = true
		case b.BaseOffset() >= m.offset && b.LastOffset() < m.end:
			err = m.add(b)
		case b.IsSkip():
			err = m.cover(b.BaseOffset(), min(b.LastOffset()+1, m.end), record.NewSkip)
		case b.IsPlaceholder():
			err = m.pad(b.BaseOffset(), min(b.LastOffset()+1, m.end))
		default:
			err = fmt.Errorf("another replica's batch with offsets %d to %d does not fit between %d and %d in %s", b.BaseOffset(), b.LastOffset(), m.offset, m.end, m.old[0].name())
		}
		if err != nil {
			return err
		}
		batches = rest
	}
	return nil
}

// overflows reports whether b starts a new segment. That happens where the files after this one are missing.
func (m *mended) overflows(b record.Batch) bool {
	size, limit := m.cleaned.size.Load(), max(m.cfg.SegmentBytes, m.old[0].size.Load())
	if m.policy.Compacted {
		limit = math.MaxInt32 // each further segment would cause a recopy
	}
	return size > 0 && (size+int64(len(b)) > limit || b.LastOffset()-m.cleaned.base > math.MaxInt32) &&
		m.own.done() && m.own.last.damage != nil && m.own.last.damage.Bytes == 0
}

func (m *mended) add(b record.Batch) error {
	s := m.cleaned
	m.sparse = m.sparse || hasGap(b, m.offset)
	if err := s.note(b, s.size.Load(), m.cfg.IndexIntervalBytes); err != nil {
		return err
	}
	s.size.Add(int64(len(b)))
	m.offset = b.LastOffset() + 1
	_, err := m.out.Write(b)
	return err
}

// pad is cover for offsets whose records compaction has removed.
func (m *mended) pad(from, to int64) error { return m.cover(from, to, record.NewPlaceholder) }

// cover fills what is still unwritten of the offsets [from, to) with an empty batch for each leader epoch.
func (m *mended) cover(from, to int64, empty func(base int64, lastDelta, epoch int32) record.Batch) error {
	for from = max(from, m.offset); from < to; from = m.offset {
		epoch, end := m.pub.epochs.at(from), to
		if _, next, ok := m.pub.epochs.endOf(epoch, to); ok && next > from {
			end = min(end, next)
		}
		if err := m.add(empty(from, int32(min(end-from-1, math.MaxInt32)), max(epoch, 0))); err != nil {
			return err
		}
	}
	return nil
}

// lack handles offsets that no replica has. Unless they are skipped, their bytes move to the new file, where they are
// as damaged as before: most of what they held can still be extracted by hand. Unreadable sectors become zeros.
func (m *mended) lack(from, to int64) error {
	found := m.own.last.damage
	d := *found
	d.From, d.To = from, to
	if m.policy.skips(from, to) {
		m.skipped = append(m.skipped, d)
		return m.cover(from, to, record.NewSkip)
	}
	// Without this, the damage would seem to include a gap before it. The log's start may be inside a batch, though.
	if from != m.freshStart {
		if err := m.pad(from-1, from); err != nil {
			return err
		}
	}
	var n int64
	if m.kept != found {
		var err error
		old := &watchedFile{ReaderAt: m.old[0].file}
		if n, err = io.Copy(m.out, io.NewSectionReader(disk.Forgiving(old), d.Position, d.Bytes)); err != nil && !isNotExist(err) {
			return fmt.Errorf("keep the damaged bytes of %s: %w", d.File, err)
		}
		m.zeroed = m.zeroed || old.unreadable
	}
	filler := make([]byte, max(0, record.HeaderSize-n)) // without any bytes, the damage could pass for a gap
	d.Position, d.Bytes = m.cleaned.size.Load(), n+int64(len(filler))
	m.cleaned.addDamage(d)
	m.cleaned.size.Add(d.Bytes)
	m.offset, m.kept = to, found
	_, err := m.out.Write(filler)
	return err
}

// watchedFile notes whether the disk has refused a read.
type watchedFile struct {
	io.ReaderAt
	unreadable bool
}

func (f *watchedFile) ReadAt(p []byte, at int64) (int, error) {
	n, err := f.ReaderAt.ReadAt(p, at)
	f.unreadable = f.unreadable || disk.IsUnreadable(err)
	return n, err
}
