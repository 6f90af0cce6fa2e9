package sdk

import "sync"

// sequence checks that a group's proposals arrive in order and without gaps (rule P2).
// After a rejection it rewinds so that the host can resend; the envelope rule voids the
// proposals that followed.
//
// Rejections can arrive in any order. A rejection of a lower sequence rewinds further, and a
// rejection of a sequence that has since been accepted again is ignored.
type sequence struct {
	mu   sync.Mutex
	term uint64
	last uint64 // the last sequence accepted in term
	run  uint64 // number of rewinds
	// undecided maps each undecided sequence to the run that last accepted it. The window
	// limits its size.
	undecided map[uint64]uint64
}

// accept accepts (term, n) if it is next in sequence. The caller has checked that the replica leads in term, so a new
// term starts at 1.
func (s *sequence) accept(term, n uint64) (run uint64, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if term != s.term {
		s.term, s.last = term, 0
		s.run++
		s.undecided = make(map[uint64]uint64)
	}
	if n != s.last+1 {
		return 0, false
	}
	s.last = n
	s.undecided[n] = s.run
	return s.run, true
}

// decided records the outcome of (term, n), which was accepted in run.
func (s *sequence) decided(term, n, run uint64, rejected bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if term != s.term || s.undecided[n] != run {
		return
	}
	delete(s.undecided, n)
	if rejected && n <= s.last {
		s.last = n - 1
		s.run++
	}
}

// position returns the last sequence accepted in term.
func (s *sequence) position(term uint64) uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if term != s.term {
		return 0
	}
	return s.last
}
