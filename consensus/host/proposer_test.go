package host

import (
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensuspb"
)

func TestBusyGroupLeavesRoomAndTurns(t *testing.T) {
	for name, window := range map[string]*consensuspb.Window{
		"proposals": {MaxInflightProposals: 8, MaxInflightBytes: 1000},
		"bytes":     {MaxInflightProposals: 1000, MaxInflightBytes: 80},
	} {
		t.Run(name, func(t *testing.T) {
			p := newProposer(window, consensus.Limits{}, newLatency(), newGroupTable([]consensus.GroupSpec{{ID: 2}, {ID: 3}}))
			var err error
			for n := uint64(1); err == nil; n++ {
				_, err = p.enqueue(consensus.Proposal{Group: 2, Sequence: n, Data: make([]byte, 10)})
			}
			if !errors.Is(err, consensus.ErrOverloaded) {
				t.Fatalf("the busy group: got %v", err)
			}
			if _, err := p.enqueue(consensus.Proposal{Group: 3, Sequence: 1, Data: make([]byte, 10)}); err != nil {
				t.Fatalf("the quiet group: %v", err)
			}
			var sent []consensus.GroupID
			for e := p.next(); e != nil; e = p.next() {
				sent = append(sent, e.proposal.Group)
				p.decide(proposalKey{e.proposal.Group, 0, e.proposal.Sequence}, consensus.Result{})
			}
			if want := []consensus.GroupID{2, 3, 2, 2, 2, 2, 2}; !slices.Equal(sent, want) || len(p.lanes) > 0 {
				t.Errorf("sent %v, want %v; %d lanes are left", sent, want, len(p.lanes))
			}
		})
	}
}

// The bursts overflow the window, and the backend rejects some proposals in the middle of a burst.
func TestResendingConverges(t *testing.T) {
	c := inProc(t).(*Embedded)
	term, rng := leads(t, c.client, consensus.Metadata, 0), rand.New(rand.NewPCG(1, 2))
	const total = 300
	for next, bursts := uint64(1), 0; next <= total; bursts++ {
		if bursts > 2*total {
			t.Fatalf("stuck at sequence %d", next)
		}
		var results []<-chan consensus.Result
		for n := next; n < next+12 && n <= total; n++ {
			data := string(consensus.Envelope{ExpectedTerm: term, Sequence: n}.Append(nil))
			if rng.IntN(10) == 0 {
				data = orderReject
			}
			results = append(results, enqueue(c.client, consensus.Metadata, term, n, data))
		}
		unbroken := true
		for _, result := range results {
			if unbroken = (<-result).Outcome == consensus.Committed && unbroken; unbroken {
				next++
			}
		}
	}
	entries, err := collect(t.Context(), c, 1, total+1)
	var gate consensus.Gate
	for _, e := range entries {
		gate.Admit(e)
	}
	if err != nil || gate.Sequence != total {
		t.Errorf("the gate admitted %d of %d (%v)", gate.Sequence, total, err)
	}
}
