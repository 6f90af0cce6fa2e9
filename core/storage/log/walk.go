package log

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"

	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/protocol/record"
)

// A walk reads a segment's batches in order, and is the one judge of what is damaged. Besides CRCs it checks what they
// do not cover: offsets against their neighbours, and leader epochs against the epoch cache.
type walk struct {
	s   *segment
	pub *published
	sc  *logfile.Scanner

	offset int64 // the offset after the last batch or damage
	bound  int64 // where the segment ends, or none if recovery has yet to find out
	adrift bool  // the next batch may begin after offset, even in a log without gaps

	known     []Damage // passed without reading it again
	newEpochs int64    // from this offset on, a batch may start an epoch that the cache lacks
}

// walk starts at the beginning of s and yields only headers, unless sc.HeadersOnly is cleared. The caller must have
// loaded bound before the call, so that the segment's size covers it, and releases the walk.
func (p *published) walk(s *segment, bound int64) walk {
	sc := logfile.BorrowVerifier(s.file, 0, s.size.Load(), s.dir.maxBatch)
	sc.HeadersOnly = true
	return walk{s: s, pub: p, sc: sc, offset: s.base, bound: bound, known: s.damaged(), newEpochs: none}
}

func (w *walk) release() { w.sc.Release() }

// seek moves a new walk to an intact place at or before offset. It uses an index entry only if the batch confirms it.
func (w *walk) seek(offset int64) error {
	for _, d := range w.known {
		if d.From <= offset {
			w.sc.Pos, w.offset = d.Position, d.From
		}
	}
	index := w.s.offsets
	n, _, err := index.search(func(e logfile.IndexEntry) bool { return w.s.base+int64(e.Relative) > offset })
	for back := 1; err == nil && back <= n; back *= 2 {
		var e logfile.IndexEntry
		e, err = index.entry(index.buffer.Load(), n-back)
		at, last := int64(e.Position), w.s.base+int64(e.Relative)
		if err != nil || at <= w.sc.Pos || slices.ContainsFunc(w.known, func(d Damage) bool { return d.From <= last && last < d.To }) {
			break
		}
		var b record.Batch
		if b, err = w.try(at); b != nil && b.LastOffset() == last && last <= offset {
			w.sc.Pos, w.offset = at, b.BaseOffset()
			break
		}
	}
	if isDamage(err) {
		return nil // the walk does without the index
	}
	return err
}

// A stride is an intact batch, or else damage. The batch is valid until the walk moves.
type stride struct {
	batch  record.Batch
	at     int64
	damage *Damage
}

// each calls f for whatever ends after offset from, until f returns false.
func (w *walk) each(from int64, f func(stride) (more bool, err error)) error {
	if err := w.seek(from); err != nil {
		return err
	}
	for !w.done() {
		st, err := w.next()
		if err != nil {
			return err
		}
		if w.offset <= from {
			continue
		}
		if more, err := f(st); err != nil || !more {
			return err
		}
	}
	return nil
}

func (w *walk) done() bool { return w.offset >= w.bound }

// next passes one batch or one run of damage. The walk must not be done.
func (w *walk) next() (stride, error) {
	at := w.sc.Pos
	for len(w.known) > 0 && w.known[0].To <= w.offset {
		w.known = w.known[1:]
	}
	if len(w.known) > 0 && w.known[0].From <= w.offset {
		d := w.known[0]
		w.sc.Pos, w.offset = min(d.endPosition(), w.sc.Limit), d.To
		return stride{damage: &d}, nil
	}
	b, err := w.step()
	if err == nil || !isDamage(err) {
		return stride{batch: b, at: at}, err
	}
	d := Damage{From: w.offset, File: w.s.name(), Position: at, Reason: err.Error()}
	if invalid, ok := errors.AsType[*logfile.Damage](err); ok {
		at, d.Reason = invalid.Pos, invalid.Reason
	}
	if w.sc.Pos, w.offset, err = w.intactAfter(at); err != nil {
		return stride{}, err
	}
	d.To, d.Bytes = w.offset, w.sc.Pos-d.Position
	return stride{damage: &d}, nil
}

// step passes one batch if it is intact. A *logfile.Damage names the last position that is in doubt.
func (w *walk) step() (record.Batch, error) {
	b, at, err := w.sc.Next()
	switch {
	case err != nil:
		return nil, err
	case b == nil:
		return nil, &logfile.Damage{Pos: at, Reason: fmt.Sprintf("the file ends early, before offset %d", w.offset)}
	case !w.inRange(b) || b.BaseOffset() > w.offset && !w.adrift && !w.pub.gaps.Load():
		return nil, &logfile.Damage{Pos: at, Reason: fmt.Sprintf("the batch has offsets %d to %d, but the log continues at %d", b.BaseOffset(), b.LastOffset(), w.offset)}
	case !w.inEpoch(b):
		return nil, &logfile.Damage{Pos: at, Reason: fmt.Sprintf("the batch has leader epoch %d, "+logfile.EpochsFile+" says %d", b.LeaderEpoch(), w.pub.epochs.at(b.BaseOffset()))}
	case b.BaseOffset() > w.offset && w.contradicted(b):
		return nil, &logfile.Damage{Pos: w.sc.Pos, Reason: fmt.Sprintf("the batch ends with offset %d, which does not fit what follows", b.LastOffset())}
	}
	w.offset, w.adrift = b.LastOffset()+1, false
	return b, nil
}

// continuesWith reports whether the offsets of a run that another walk has checked can come next.
func (w *walk) continuesWith(run checkedRun) bool {
	return run.last.last < w.bound && (run.first.base == w.offset || run.first.base > w.offset && (w.adrift || w.pub.gaps.Load()))
}

// skip passes a run without reading it.
func (w *walk) skip(run checkedRun) {
	w.sc.Pos, w.offset, w.adrift = run.at+run.size, run.last.last+1, false
}

func (w *walk) inRange(b record.Batch) bool {
	return b.BaseOffset() >= w.offset && b.LastOffset() < w.bound && b.LastOffset()-w.s.base <= math.MaxInt32
}

func (w *walk) inEpoch(b record.Batch) bool {
	if epoch, ok := w.pub.epochs.mustBe(b.BaseOffset(), b.BaseOffset() < w.newEpochs); ok {
		return epoch == b.LeaderEpoch()
	}
	return b.LeaderEpoch() >= w.pub.epochs.at(b.BaseOffset())
}

// contradicted reports whether what follows b, which was just read, rules out its offsets. After a gap, nothing else
// can. Either of the two may be the damaged one.
func (w *walk) contradicted(b record.Batch) bool {
	end, gaps := b.LastOffset()+1, w.pub.gaps.Load()
	if w.sc.Pos == w.sc.Limit {
		return gaps && w.bound != none && end != w.bound
	}
	after := w.sc.Peek(w.sc.Pos)
	return after != nil && after.Magic() == 2 && (after.BaseOffset() < end || after.BaseOffset() > end && !gaps)
}

// try returns the batch at a position if it is intact and could come later in the walk, which stays where it is.
func (w *walk) try(at int64) (record.Batch, error) {
	trial, back := *w, w.sc.Pos
	trial.sc.Pos, trial.adrift = at, true
	b, err := trial.step()
	w.sc.Pos = back
	if isDamage(err) {
		return nil, nil
	}
	return b, err
}

// sectorBytes is how much a disk loses at a time.
const sectorBytes = 4 << 10

// intactAfter returns the position and offset of the first intact batch after the damaged one at a position, or else
// the segment's end.
func (w *walk) intactAfter(damaged int64) (at, offset int64, err error) {
	// Usually the length has survived. A wrong one could lead past intact batches, so the offsets must confirm it.
	if h := w.sc.Peek(damaged); h != nil && h.Size() >= record.HeaderSize {
		at, offset = damaged+int64(h.Size()), w.offset+int64(h.LastOffsetDelta())+1
		declared := h.LastOffset() + 1
		if at == w.sc.Limit && offset == w.bound {
			return at, offset, nil
		}
		if b, _ := w.try(at); b != nil && (b.BaseOffset() == offset || b.BaseOffset() == declared) {
			return at, b.BaseOffset(), nil
		}
	}
	window := make([]byte, sectorBytes+record.HeaderSize-1)
	for from := damaged + 1; from < w.sc.Limit; from += sectorBytes - from%sectorBytes {
		n, readErr := w.sc.File.ReadAt(window[:int64(len(window))-from%sectorBytes], from)
		if at, b, err := w.search(window[:n], from); err != nil {
			return 0, 0, err
		} else if b != nil {
			return at, b.BaseOffset(), nil
		}
		if isNotExist(readErr) {
			break
		}
		// The end of a shortened file is not the end of the search: appends may be buffered beyond it.
		if readErr != nil && !errors.Is(readErr, io.EOF) && !isDamage(readErr) {
			return 0, 0, readErr
		}
	}
	return w.sc.Limit, w.bound, nil
}

// search returns the first intact batch whose header is in window, which was read at position from.
func (w *walk) search(window []byte, from int64) (at int64, b record.Batch, err error) {
	for i := 0; i+record.HeaderSize <= len(window); i++ {
		h := record.Batch(window[i:])
		// The damage holds at least one offset.
		if at = from + int64(i); h.Magic() != 2 || h.BaseOffset() == w.offset || !w.inRange(h) || !w.inEpoch(h) || !w.isBoundary(at+int64(h.Size()), h.LastOffset()+1) {
			continue
		}
		if b, err = w.try(at); b != nil || err != nil {
			return at, b, err
		}
	}
	return 0, nil, nil
}

// isBoundary reports whether a batch may end at this position and offset. It keeps the search from taking a batch
// that a producer has stored inside a record's value for one of the log's.
func (w *walk) isBoundary(at, offset int64) bool {
	h := w.sc.Peek(at)
	if h == nil {
		return at == w.sc.Limit
	}
	return h.Magic() == 2 || h.BaseOffset() == offset || bytes.Count(h, []byte{0}) == len(h)
}
