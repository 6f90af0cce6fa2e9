package loglet

import (
	"slices"

	"github.com/quorate/quorate/consensus"
)

// A resignation asks the leader of one term to hand over.
type resignation struct {
	term      *Pipeline
	successor int32 // a broker
}

// Resign makes one attempt to hand a loglet that this broker leads to a member in sync. It does not block. If the
// backend cannot transfer leadership, the leader stays.
func (s *Set) Resign(id consensus.GroupID, successor int32) {
	if m := s.state.Load().members[id]; m != nil {
		m.resignation.Store(&resignation{m.pipeline.Load(), successor})
		wake(m.poke)
	}
}

// takeResignation returns the successor that Resign has named in this term, if it is among the brokers in sync.
func (m *member) takeResignation(inSync []int32) (consensus.Member, bool) {
	r := m.resignation.Swap(nil)
	if r == nil || r.term != m.view.Pipeline || !slices.Contains(inSync, r.successor) {
		return consensus.Member{}, false
	}
	return m.loglet.Member(r.successor)
}
