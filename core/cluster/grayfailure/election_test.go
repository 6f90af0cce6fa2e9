package grayfailure

import (
	"slices"
	"testing"
)

// Broker 1 leads.
func TestSuccessorCanWin(t *testing.T) {
	set := func(ids ...int32) map[int32]bool {
		all := map[int32]bool{}
		for _, id := range ids {
			all[id] = true
		}
		return all
	}
	stalled := func(id int32) []Finding { return []Finding{{Broker: id, Kind: KindStalled}} }
	for name, tt := range map[string]struct {
		voters     int
		verdict    Verdict
		down, slow []int32
		fit, unfit bool // whether a successor can win with the leader's vote, and without it
	}{
		"no fault":                          {voters: 3, fit: true, unfit: true},
		"the only voter":                    {voters: 1, fit: true},
		"one of two":                        {voters: 2, fit: true},
		"one is down":                       {voters: 3, down: ids(3), fit: true},
		"one of five is down":               {voters: 5, down: ids(3), fit: true, unfit: true},
		"the brokers have yet to return":    {voters: 3, down: ids(2, 3), fit: true},
		"one refuses connections":           {voters: 3, verdict: Verdict{Gone: set(3)}, fit: true},
		"one has lost power":                {voters: 3, verdict: Verdict{Cut: set(3)}, fit: true},
		"a link to a well voter is cut":     {voters: 3, verdict: Verdict{Cut: set(3), Well: set(3)}, fit: true, unfit: true},
		"the leader is cut off":             {voters: 3, verdict: Verdict{Cut: set(2, 3)}, fit: true, unfit: true},
		"one is down, and one is silent":    {voters: 3, verdict: Verdict{Cut: set(2, 3)}, down: ids(3), fit: true},
		"a stalled leader":                  {voters: 3, verdict: Verdict{Findings: stalled(1)}, fit: true, unfit: true},
		"a stalled leader, and one is down": {voters: 3, verdict: Verdict{Findings: stalled(1)}, down: ids(3)},
		"a stalled leader of two":           {voters: 2, verdict: Verdict{Stall: "it hangs"}},
		"a stalled leader's stale image":    {voters: 3, verdict: Verdict{Stall: "it hangs", Idle: set(2, 3)}, down: ids(2, 3), fit: true, unfit: true},
		"a stalled follower":                {voters: 3, verdict: Verdict{Findings: stalled(2)}, fit: true},
		"one is stalled, and one is down":   {voters: 3, verdict: Verdict{Findings: stalled(2)}, down: ids(3)},
		"the same among five":               {voters: 5, verdict: Verdict{Findings: stalled(2)}, down: ids(3), fit: true},
		"a full follower":                   {voters: 3, verdict: Verdict{Findings: []Finding{{Broker: 2, Kind: KindFull}}}, fit: true, unfit: true},
		"one slow disk":                     {voters: 3, slow: ids(3), fit: true},
		"most disks are slow":               {voters: 3, slow: ids(1, 3)},
	} {
		e := Election{
			Leader: 1, Voters: ids(1, 2, 3, 4, 5)[:tt.voters],
			Up:   func(id int32) bool { return !slices.Contains(tt.down, id) },
			Slow: func(id int32) bool { return slices.Contains(tt.slow, id) },
		}
		fit := tt.verdict.SuccessorCanWin(e)
		e.Unfit = true
		if unfit := tt.verdict.SuccessorCanWin(e); fit != tt.fit || unfit != tt.unfit {
			t.Errorf("%s: got %t with the leader's vote and %t without, want %t and %t", name, fit, unfit, tt.fit, tt.unfit)
		}
	}
}
