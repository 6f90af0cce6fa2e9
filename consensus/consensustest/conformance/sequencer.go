package conformance

import (
	"errors"
	"maps"
	"slices"
	"sync"

	"github.com/quorate/quorate/consensus"
)

// errTermSpent means that nothing more can be proposed in a term: one outcome is unknown, so later proposals might be
// void.
var errTermSpent = errors.New("a proposal of this term is undecided")

// sequencer numbers the proposals of every term, as a broker does: in order and without gaps. After a rejection it
// waits for the proposals in flight and resumes at the rejected sequence. After an unknown outcome it waits for that
// entry or a higher term.
type sequencer struct {
	mu       sync.Mutex
	decided  sync.Cond
	next     map[uint64]uint64 // term to the next sequence
	inflight map[uint64]int
	rejected map[uint64]uint64   // term to the lowest sequence that was rejected
	unsure   map[uint64][]string // term to the commands whose outcome is unknown
}

func newSequencer() *sequencer {
	s := &sequencer{next: map[uint64]uint64{}, inflight: map[uint64]int{}, rejected: map[uint64]uint64{}, unsure: map[uint64][]string{}}
	s.decided.L = &s.mu
	return s
}

func (s *sequencer) enqueue(checks *checks, c Replica, replica, term uint64, command string) (sequence uint64, answer <-chan consensus.Result, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.rejected[term] > 0 && s.inflight[term] > 0 {
		s.decided.Wait()
	}
	if low := s.rejected[term]; low > 0 {
		s.next[term] = low
		delete(s.rejected, term)
	}
	for _, u := range s.unsure[term] {
		if !checks.wasDelivered(u) {
			return 0, nil, errTermSpent
		}
	}
	delete(s.unsure, term)
	sequence = max(s.next[term], 1)
	s.next[term] = sequence + 1
	s.inflight[term]++
	checks.proposed(command, replica, term)
	env := consensus.Envelope{ExpectedTerm: term, Sequence: sequence, Payload: []byte(command)}
	return sequence, c.Enqueue(consensus.Proposal{Group: consensus.Metadata, Term: term, Sequence: sequence, Data: env.Append(nil)}), nil
}

// settle waits until every proposal has its outcome. A proposal that was in flight when its replica stopped may
// still be answered COMMITTED.
func (s *sequencer) settle() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, term := range slices.Collect(maps.Keys(s.inflight)) {
		for s.inflight[term] > 0 {
			s.decided.Wait()
		}
	}
}

func (s *sequencer) took(term, sequence uint64, command string, r consensus.Result) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.inflight[term]--
	switch r.Outcome {
	case consensus.Rejected:
		if low := s.rejected[term]; low == 0 || sequence < low {
			s.rejected[term] = sequence
		}
	case consensus.Unknown:
		s.unsure[term] = append(s.unsure[term], command)
	}
	s.decided.Broadcast()
}
