package stored

import (
	"errors"
	"time"
)

// setback keeps the error of a failed write until the log has committed again (rule E3). A takeover does not count: it is
// small and has more time, so it succeeds on a store where every commit fails.
//
// One goroutine changes it, and any may read why.
type setback struct {
	why   sharedError
	bytes int    // of the proposals in the failed write
	from  uint64 // the first term whose commits count

	first *head // the first head that it has seen of the newest such term, or nil
	since time.Time
}

// record notes a failed write. A conflict is not the store's fault.
func (s *setback) record(err error, bytes int, from uint64) {
	if errors.Is(err, ErrConflict) {
		return
	}
	s.why.set(err)
	s.bytes, s.from, s.first = bytes, from, nil
}

// explain replaces the error with that of a read. The write has failed for the same reason, whatever its size.
func (s *setback) explain(read error) {
	if s.why.get() != nil {
		s.record(read, 0, s.from)
	}
}

// observe ends the setback if h shows that a term has committed after its takeover. bytes is the size of the proposals
// that this replica has just committed with h. A store may refuse only large values, so after smaller writes the term
// must also have lasted for steady.
func (s *setback) observe(h *head, bytes int, steady time.Duration) {
	switch {
	case s.why.get() == nil, h.term < s.from:
	case s.first == nil || s.first.term != h.term:
		s.first, s.since = h, time.Now()
	case h.counter > s.first.counter && (bytes >= s.bytes || time.Since(s.since) >= steady):
		s.why.set(nil)
		s.first = nil
	}
}
