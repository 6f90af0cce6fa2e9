package log

import (
	"errors"

	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/protocol/record"
)

// intact reports whether the batches that a search for q has found by their headers are beyond doubt. It reads those
// that no shared check covers. Batches in the pool have not been on the disk since their CRC was checked, so it reads only
// their headers.
func (r *reader) intact(found *fileRange, q request) bool {
	r.pub.pages.Sending(q.from, found.end)
	inPool := found.segment.file.InPool(found.at, found.at+found.size)
	var checks *sharedChecks
	if !inPool {
		checks = r.checksFor(found)
	}
	if checks != nil {
		defer checks.begin(segmentPosition{found.segment, found.at})()
	}
	w := r.pub.walk(found.segment, found.bound)
	w.sc.Trusted = inPool
	defer w.release()
	end, evicted := found.at+found.size, r.pub.pages.Evictions()
	w.sc.Pos, w.sc.Limit, w.adrift = found.at, min(w.sc.Limit, end+record.HeaderSize), true
	var own checkedRun // read here, and not yet shared
	for w.sc.Pos < end {
		at := w.sc.Pos
		run, shared := checks.find(segmentPosition{w.s, at}, r.pub.pages.Evictions())
		if shared = shared && at+run.size <= end && w.continuesWith(run); shared {
			w.skip(run)
		} else {
			b, err := w.step()
			if err != nil {
				return false
			}
			run = runOf(b, at, evicted)
			own = own.joined(run)
		}
		if run.last.base >= q.upTo || run.first.last < q.from || at == found.at && !r.startsAt(found, run.first.base, q.from) {
			return false
		}
		if shared || own.size >= sharedCheckBytes || w.sc.Pos == end {
			checks.add(w.s, own)
			own = checkedRun{}
		}
	}
	found.end = max(found.end, w.offset) // upTo may be inside the last batch
	return w.sc.Pos == end && (end < w.sc.Limit || w.done())
}

// startsAt reports whether found, whose first batch has a base offset, omits no record from an offset on.
func (r *reader) startsAt(found *fileRange, base, offset int64) bool {
	if r.pub.gaps.Load() {
		return base == offset || r.leadsTo(found, offset)
	}
	return base <= offset
}

// leadsTo reports whether found begins with the first batch for an offset. A damaged length can hide batches from a
// search, which then sees a gap.
func (r *reader) leadsTo(found *fileRange, offset int64) (ok bool) {
	w := r.pub.walk(found.segment, found.bound)
	defer w.release()
	err := w.each(offset, func(st stride) (bool, error) {
		ok = st.damage == nil && st.at == found.at
		return false, nil
	})
	return ok && err == nil
}

// visit calls f with the header of each batch of segment i from an offset on. It ends at damage, which it reports and
// returns as a *CorruptError.
func (r *reader) visit(v *view, i int, from int64, f func(b record.Batch, at int64) (more bool, err error)) error {
	w := r.pub.walk(v.segments[i], r.pub.boundOf(v, i))
	defer w.release()
	return w.s.corrupt(w.each(from, func(st stride) (bool, error) {
		if st.damage != nil {
			r.report(w.s, *st.damage)
			return false, st.damage.err()
		}
		return f(st.batch, st.at)
	}))
}

// lookup searches the offset index like index.search, but returns the segment's start if the
// index is damaged. limit is the size that the reader has seen: an append adds index entries before it
// publishes its bytes.
func (s *segment) lookup(limit int64, after func(logfile.IndexEntry) bool) (n int, e logfile.IndexEntry, err error) {
	if s.indexDamaged.Load() {
		return 0, e, nil
	}
	n, e, err = s.offsets.search(func(e logfile.IndexEntry) bool { return int64(e.Position) >= limit || after(e) })
	if err != nil && isDamage(err) {
		s.distrustIndex()
		return 0, logfile.IndexEntry{}, nil
	}
	return n, e, err
}

// agrees reports whether b is the batch that the offset index entry e refers to.
func (s *segment) agrees(e logfile.IndexEntry, b record.Batch, err error) bool {
	_, damaged := errors.AsType[*logfile.Damage](err)
	return !damaged && (err != nil || b != nil && b.LastOffset() == s.base+int64(e.Relative))
}

// distrustIndex stops using the indexes of s. Repair rebuilds them, and so does the Open after a clean close.
func (s *segment) distrustIndex() {
	if s.indexDamaged.CompareAndSwap(false, true) {
		s.dir.log.Warn("index is damaged; ignoring it until it is rebuilt", "file", s.name())
		s.dir.alert()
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
