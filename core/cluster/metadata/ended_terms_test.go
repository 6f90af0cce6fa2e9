package metadata

import (
	"errors"
	"testing"

	"github.com/quorate/quorate/consensus"
)

// A proposal of a forgotten term must be Unknown: reported as Rejected, it would be
// proposed and applied a second time.
func TestEndedTermsForgetOnlyTheOldest(t *testing.T) {
	var ended endedTerms
	now := consensus.Gate{Term: 2 * maxEndedTerms}
	want := func(term, sequence uint64, outcome consensus.Outcome, wantErr error) {
		t.Helper()
		if got, err := ended.judge(now, term, sequence); got != outcome || !errors.Is(err, wantErr) {
			t.Errorf("proposal %d of term %d: %v, %v; want %v, %v", sequence, term, got, err, outcome, wantErr)
		}
	}
	for term := range uint64(maxEndedTerms) {
		ended.add([]consensus.Gate{{Term: term + 1, Sequence: 5}})
	}
	want(1, 5, consensus.Committed, nil)

	ended.add([]consensus.Gate{{Term: maxEndedTerms + 1}, {Term: maxEndedTerms + 2}})
	want(2, 5, consensus.Unknown, ErrForgotten)
	want(3, 5, consensus.Committed, nil)
	want(3, 6, consensus.Rejected, nil)
}
