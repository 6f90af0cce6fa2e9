package grayfailure

import "github.com/quorate/quorate/core/cluster/metadata"

// An Election is the one that would follow if the assessing broker gave up its leadership of a consensus group.
type Election struct {
	// Leader is the assessing broker. Voters includes it.
	Leader int32
	Voters []int32
	// Unfit reports that the leader's own vote cannot be counted on: it is ill, or its backend may be restarted.
	Unfit bool
	// Up reports whether another voter takes part in the group, as far as the caller knows.
	Up func(id int32) bool
	// Slow reports whether a voter's syncs are too slow for an election, although it may not be stalled. It may be nil.
	Slow func(id int32) bool
}

// SuccessorCanWin reports whether an election would end soon. A vote is synced before it is sent, so a slow disk that
// still commits entries may be unable to elect a leader. Every decision to give up a working leadership asks this first.
func (v *Verdict) SuccessorCanWin(e Election) bool {
	prompt, silent, slow := 0, 0, 0
	for _, id := range e.Voters {
		switch {
		case id == e.Leader && e.Unfit:
		case id != e.Leader && !v.takesPart(e, id):
		case v.votesLate(e, id):
			slow++
		case v.Cut[id] && !v.Well[id]:
			silent++
		default:
			prompt++
		}
	}
	majority := metadata.Majority(len(e.Voters))
	if !e.Unfit && slow == 0 { // the quorum that keeps the leader in office can elect another
		return true
	}
	// If most voters seem silent, the fault is more likely in the leader's own links.
	return prompt >= majority || silent >= majority
}

// takesPart corrects the caller's knowledge of a voter. A stalled broker may not have learned that one is back.
func (v *Verdict) takesPart(e Election, id int32) bool {
	return (e.Up(id) || v.Idle[id]) && !v.Gone[id]
}

func (v *Verdict) votesLate(e Election, id int32) bool {
	finding, _ := v.Ill(id)
	stalled := finding.Kind == KindStalled || (id == e.Leader && v.Stall != "")
	return stalled || (e.Slow != nil && e.Slow(id))
}
