package log

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"syscall"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/core/storage/log/producer"
	"github.com/quorate/quorate/protocol/record"
)

// SegmentInfo describes a segment, or the end of one.
type SegmentInfo struct {
	End    int64 // the offset after it
	Bytes  int64
	Newest int64 // the time from which retention counts, in milliseconds, or -1
	Sealed bool
}

// SegmentsFrom describes the log from an offset on. It leaves out an empty active segment.
func (l *Log) SegmentsFrom(offset int64) (all []SegmentInfo, err error) {
	err = l.reader.stable(func(v *view) error {
		all = nil
		for i := v.covering(offset); i < len(v.segments); i++ {
			s := v.segments[i]
			info := SegmentInfo{End: l.pub.boundOf(v, i), Bytes: s.size.Load(), Newest: s.newest(), Sealed: s != v.active()}
			if info.End <= max(offset, s.base) {
				continue
			}
			if s.base < offset {
				before, err := l.reader.position(s, offset, info.Bytes, true)
				if isDamage(err) {
					before = info.Bytes // too large a size would make retention delete too much
				} else if err != nil {
					return err
				}
				info.Bytes -= before
			}
			all = append(all, info)
		}
		return nil
	})
	return all, err
}

// ProducersAt returns a snapshot of the producer state after the batches before a committed offset, for Seed. Appends
// continue meanwhile. The errors are those of Read.
func (l *Log) ProducersAt(offset int64) (snapshot []byte, err error) {
	err = l.reader.stable(func(v *view) error {
		if start, end := l.Start(), l.End(); offset < start || offset > end {
			return fmt.Errorf("%w: %d is not between %d and %d", ErrOffsetOutOfRange, offset, start, end)
		}
		if p := l.pub.replay.Load(); p != nil && offset > p.from {
			return &CorruptError{File: l.dir.offsetFile(p.from, logfile.LogSuffix), Reason: "the producer state is unknown until the log is repaired"}
		}
		current, files, limits := l.writer.producerSources(offset)
		snapshot = current
		if current != nil {
			return nil
		}
		state := producer.NewState(limits)
		from, err := l.reader.loadProducers(state, files, offset)
		if err == nil {
			err = l.reader.advanceProducers(v, state, max(from, v.segments[0].base), offset)
		}
		snapshot = state.Snapshot()
		return err
	})
	return snapshot, err
}

// producerSources returns the current state if the log ends at offset, or else the offsets of the snapshot files.
func (w *writer) producerSources(offset int64) (current []byte, files []int64, limits producer.Limits) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.pub.end.Load() == offset {
		return w.producers.Snapshot(), nil, limits
	}
	return nil, slices.Clone(w.snapshots.offsets), w.cfg.producerLimits()
}

// loadProducers is like snapshots.load, but changes nothing.
func (r *reader) loadProducers(state *producer.State, files []int64, latest int64) (int64, error) {
	for _, offset := range slices.Backward(files) {
		if offset > latest {
			continue
		}
		b, err := disk.ReadFile(r.dir.fsys, r.dir.offsetFile(offset, logfile.SnapshotSuffix))
		if err == nil && state.Load(b, r.dir.now()) == nil {
			return offset, nil
		}
		if err != nil && !isDamage(err) {
			return 0, err
		}
	}
	return 0, nil
}

// advanceProducers applies the batches among the offsets [from, upTo) to state.
func (r *reader) advanceProducers(v *view, state *producer.State, from, upTo int64) (err error) {
	now := r.dir.now()
	for i := v.covering(from); from < upTo && i < len(v.segments) && v.segments[i].base < upTo && err == nil; i++ {
		err = r.visit(v, i, from, func(b record.Batch, at int64) (more bool, err error) {
			next := b.LastOffset() + 1
			if next > upTo || b.BaseOffset() < from || !b.HasProducerID() {
				return next < upTo, nil
			}
			if b.IsControl() {
				if b, err = v.segments[i].readBatch(b, at); err != nil {
					return false, err
				}
			}
			if _, _, err := state.Apply(b, now); err != nil { // an append would have refused this batch
				return false, &logfile.Damage{Pos: at, Reason: err.Error()}
			}
			state.Decide(none)
			return next < upTo, nil
		})
	}
	return err
}

// Seed is like Reset for a log whose earlier records are kept elsewhere. The log continues with the producer state of
// a snapshot from ProducersAt, or with none if that is empty. A crash never leaves it at start without that state.
func (l *Log) Seed(start int64, snapshot []byte) error {
	return l.exclusively(func(m maintainer) error {
		if err := l.health.err(); err != nil {
			return err
		}
		var state *producer.State
		if len(snapshot) > 0 {
			state = producer.NewState(l.writer.cfg.producerLimits())
			if err := state.Load(snapshot, l.dir.now()); err != nil {
				return fmt.Errorf("start at offset %d: %w", start, err)
			}
		}
		if err := m.pruner.resetWith(start, state); err != nil {
			return l.health.fail("reset", err)
		}
		return nil
	})
}

// seedProducers replaces the state and all snapshots. state may be nil. The caller syncs the directory.
func (w *writer) seedProducers(start int64, state *producer.State) error {
	if err := w.forgetProducers(); err != nil || state == nil {
		return err
	}
	w.producers.Replace(state)
	return w.snapshots.take(w.producers, start, true)
}

// keepSeed is forgetProducers for a log without segments, except that it keeps what an interrupted Seed has written.
func (w *writer) keepSeed(start int64) error {
	if err := w.snapshots.remove(func(offset int64) bool { return offset != start }); err != nil {
		return err
	}
	_, err := w.snapshots.load(w.producers, start)
	return err
}

// SpanOf returns a span of verified batches that are in memory and end before offset end. Its Release calls release.
func SpanOf(batches []byte, end int64, release func()) *Span {
	return &Span{size: int64(len(batches)), end: end, file: &memoryFile{*bytes.NewReader(batches), release}}
}

// spanFile holds the bytes of a Span.
type spanFile interface {
	io.ReaderAt
	Lend(from, to int64, use func(pieces [][]byte)) bool
	Conn(upTo int64) (syscall.Conn, bool)
	Release() error
}

type memoryFile struct {
	bytes.Reader
	release func()
}

func (*memoryFile) Lend(int64, int64, func([][]byte)) bool { return false }

func (*memoryFile) Conn(int64) (syscall.Conn, bool) { return nil, false }

func (f *memoryFile) Release() error {
	f.release()
	return nil
}
