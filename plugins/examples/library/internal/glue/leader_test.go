package glue

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/consensus"
)

// recorded is a ready leader of term 2 with two pending proposals.
type recorded struct {
	*leader
	sequences []uint64 // as they were submitted
	results   []consensus.Result
}

func newRecorded(t *testing.T) *recorded {
	t.Helper()
	r := new(recorded)
	r.leader = &leader{self: 1, patience: time.Second, submit: func(command []byte) error {
		h, err := parseHeader(command)
		r.sequences = append(r.sequences, h.Sequence)
		return err
	}}
	r.SetLeader(1, 2)
	r.written(tail{5, header{Term: 2}})
	for range 2 {
		check(t, r.propose(2, nil, func(result consensus.Result) { r.results = append(r.results, result) }))
	}
	return r
}

func TestDroppedCommandIsSubmittedAgain(t *testing.T) {
	r := newRecorded(t)
	r.written(tail{6, header{Term: 2}}) // the second proposal, which does not count without the first
	r.elapse(time.Second)
	r.elapse(time.Second) // the wait has doubled
	r.written(tail{7, header{2, 1}})
	r.written(tail{8, header{2, 2}})
	r.elapse(time.Hour)
	if want := []uint64{0, 1, 2, 1, 2}; !slices.Equal(r.sequences, want) {
		t.Errorf("submitted %v, want %v", r.sequences, want)
	}
	want := []consensus.Result{{Outcome: consensus.Committed, Index: 7}, {Outcome: consensus.Committed, Index: 8}}
	if !slices.Equal(r.results, want) {
		t.Errorf("got %v, want %v", r.results, want)
	}
}

func TestLeaderNeverReturnsToItsTerm(t *testing.T) {
	for name, depose := range map[string]func(*leader){
		"no quorum":            func(l *leader) { l.SetLeader(0, 2) },
		"another leader":       func(l *leader) { l.SetLeader(2, 3) },
		"a later term's entry": func(l *leader) { l.written(tail{6, header{Term: 3}}) },
		"a hanging disk":       (*leader).resign,
	} {
		r := newRecorded(t)
		depose(r.leader)
		r.SetLeader(1, 2)
		unknown := consensus.Result{Outcome: consensus.Unknown, Err: consensus.ErrLeadershipLost}
		if !slices.Equal(r.results, []consensus.Result{unknown, unknown}) {
			t.Errorf("%s: got %v, want two unknown outcomes", name, r.results)
		}
		if err := r.propose(2, nil, nil); !errors.Is(err, consensus.ErrNotLeader) || r.now.Role != consensus.Follower {
			t.Errorf("%s: a %s answers %v", name, r.now.Role, err)
		}
		if want := r.now.Term == 2; r.needsSuccessor() != want {
			t.Errorf("%s: needsSuccessor is not %t", name, want)
		}
	}
}
