package compare

import (
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// simulated returns rounds in which each measure of the second backend is the first's multiplied by slower. All figures
// in a round share one noise factor.
func simulated(seed uint64, rounds int, slower func(measure string) float64) *Result {
	random := rand.New(rand.NewPCG(seed, 1))
	noise := func() float64 { return math.Exp(0.15 * random.NormFloat64()) }
	r := &Result{Contenders: []Contender{{Label: "one"}, {Label: "two"}}, Rounds: rounds, Full: true}
	for round := range rounds {
		for _, turn := range []Sample{{}, {Again: true}, {Contender: 1}} {
			drift := noise()
			for _, m := range Measures {
				if m.Topic == partial { // these are the same in every trial
					if !turn.Again {
						r.Samples = append(r.Samples, Sample{Measure: m.Key, Contender: turn.Contender, Round: round, Value: 1})
					}
					continue
				}
				turn.Measure, turn.Round, turn.Value = visit{again: turn.Again}.key(m.Key), round, 10*drift*noise()
				if turn.Contender == 1 {
					turn.Value *= slower(m.Key)
				}
				r.Samples = append(r.Samples, turn)
			}
		}
	}
	return r
}

func TestDifference(t *testing.T) {
	r := simulated(7, 10, func(measure string) float64 {
		if measure == "commit_p50" {
			return 3
		}
		return 1
	})
	if got := answerOf(t, r); strings.Count(got, ", worse") != 1 || strings.Contains(got, ", better") || !strings.Contains(got, "choose one for faster commits.") {
		t.Errorf("want one difference:\n%s", got)
	}
}

// A turn that failed leaves a gap, which must not shift the other rounds against each other.
func TestRoundsArePaired(t *testing.T) {
	r := steady(5, nil).add("commit_p50", 0, 1, 10, 100, 5, 50).add("commit_p50", 1, 2, 20, 200, 10, 100)
	r.Samples = slices.Delete(r.Samples, 1, 2)
	wantAll(t, answerOf(t, r), ", worse +100 % (+97 to +103)")
}

// A violated guarantee is the headline, and the figures of that backend are void.
func TestViolatedGuarantee(t *testing.T) {
	r := simulated(7, 6, func(string) float64 { return 0.2 })
	r.Faults = []Fault{{Contender: 1, Round: 2, During: "outage_kill", What: "3 acknowledged records were lost"}}
	got := answerOf(t, r)
	if !strings.HasPrefix(got, "two cannot be trusted: 3 acknowledged records were lost (round 3") || strings.Contains(got, ", better") || !strings.Contains(got, "Do not use two,") {
		t.Errorf("unexpected answer:\n%s", got)
	}
	if e := judge(r)[0].Estimates; e[0].Count == 0 || e[1].Count > 0 {
		t.Errorf("only the second backend's figures should be void: %+v", e)
	}
	var diff strings.Builder
	if err := PrintDiff(&diff, simulated(7, 6, func(string) float64 { return 1 }), r); err != nil {
		t.Fatal(err)
	}
	if !strings.HasPrefix(diff.String(), "After: two cannot be trusted") || strings.Contains(diff.String(), "better") {
		t.Errorf("unexpected diff:\n%s", &diff)
	}
}

func TestWarnings(t *testing.T) {
	r := simulated(7, 6, func(measure string) float64 {
		if measure == "syncs" {
			return 0
		}
		return 1
	})
	for i := range r.Samples {
		if r.Samples[i].Measure == "syncs" {
			r.Samples[i].Value *= 10
		}
	}
	r.Machine = Machine{Busy: 0.5, Steal: 0.1, Disk: "tmpfs"}
	got := strings.Join(warnings(r), "\n")
	for _, want := range []string{"busy", "hypervisor", "tmpfs", "durability differs: one syncs its disk for every commit, two does not"} {
		if !strings.Contains(got, want) {
			t.Errorf("no warning says %q:\n%s", want, got)
		}
	}
}

func TestOptions(t *testing.T) {
	got, err := parseOptions("log_store=raft-wal&max_inflight=9007199254740993&fast=true")
	if err != nil || len(got) != 3 || got["log_store"] != "raft-wal" || got["max_inflight"] != int64(9007199254740993) || got["fast"] != true {
		t.Errorf("got %v, %v, want three typed options", got, err)
	}
	if _, err := parseOptions("log_store"); err == nil {
		t.Error("an option without a value was accepted")
	}
}

func TestTicks(t *testing.T) {
	for largest, want := range map[float64]float64{0.07: 0.08, 1: 1, 2.7: 3, 36: 40, 5000: 5000} {
		marks, end := ticks(largest)
		if math.Abs(end-want) > 1e-9 || len(marks) < 3 || len(marks) > 7 || !slices.IsSortedFunc(marks, func(a, b tickMark) int { return int(math.Copysign(1, a.At-b.At)) }) {
			t.Errorf("ticks(%v): got end %v and marks %v, want end %v and 3 to 7 sorted marks", largest, end, marks, want)
		}
	}
}
