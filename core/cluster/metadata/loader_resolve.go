package metadata

import (
	"context"
	"errors"
	"fmt"

	"github.com/quorate/quorate/consensus"
)

// ErrForgotten means that a proposal's outcome can no longer be determined: this replica
// received the entries of its term in a snapshot, or too many terms ago.
var ErrForgotten = errors.New("the outcome of the proposal can no longer be determined")

// maxEndedTerms bounds the history of past terms. A proposer resolves a proposal within a term or
// two.
const maxEndedTerms = 1024

// endedTerms records the last sequence of past terms, in ascending order of term. The gate itself
// knows only its current term.
type endedTerms struct {
	floor uint64 // outcomes in earlier terms are unknown
	gates []consensus.Gate
}

func (t *endedTerms) add(gates []consensus.Gate) {
	t.gates = append(t.gates, gates...)
	if extra := len(t.gates) - maxEndedTerms; extra > 0 {
		t.floor = t.gates[extra-1].Term + 1
		t.gates = append([]consensus.Gate(nil), t.gates[extra:]...)
	}
}

// restart clears the history after the state has jumped to a new gate.
func (t *endedTerms) restart(at consensus.Gate) {
	*t = endedTerms{floor: at.Term}
}

// judge returns the outcome of a proposal, given the gate that was reached.
func (t *endedTerms) judge(at consensus.Gate, term, sequence uint64) (consensus.Outcome, error) {
	if term >= at.Term {
		return at.Resolve(term, sequence), nil
	}
	if term < t.floor {
		return consensus.Unknown, fmt.Errorf("term %d: %w", term, ErrForgotten)
	}
	for _, g := range t.gates {
		if g.Term == term && g.Sequence >= sequence {
			return consensus.Committed, nil
		}
	}
	return consensus.Rejected, nil
}

// Resolve waits until the proposal (term, sequence) is decided on the log and returns the outcome:
// Committed, with a published index at or after the proposal's, or Rejected if an entry of a later
// term came first, so it can never commit. Unknown comes with ctx's error or ErrForgotten.
//
// Every entry is checked individually: one batch may hold the proposal, the end of
// its term, and another term's entry with the same sequence.
func (l *Loader) Resolve(ctx context.Context, term, sequence uint64) (index uint64, o consensus.Outcome, err error) {
	for {
		l.mu.Lock()
		o, err := l.ended.judge(l.settled.Gate, term, sequence)
		index, changed := l.settled.Index, l.changed
		l.mu.Unlock()
		if o != consensus.Unknown || err != nil {
			return index, o, err
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return 0, consensus.Unknown, fmt.Errorf("resolve proposal %d of term %d: %w", sequence, term, ctx.Err())
		}
	}
}
