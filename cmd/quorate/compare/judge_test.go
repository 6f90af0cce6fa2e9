package compare

import (
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/slow"
)

func TestHolm(t *testing.T) {
	got := holm([]float64{0.04, 0.01, 0.03, 0.005})
	for i, want := range []float64{0.06, 0.03, 0.06, 0.02} {
		if math.Abs(got[i]-want) > 1e-12 {
			t.Errorf("got p-values %v, want %v at index %d", got, want, i)
			break
		}
	}
}

func TestEstimate(t *testing.T) {
	e := estimate([]float64{5, 1, 4, 2, 3, 100})
	if e.Median != 3.5 || e.Low < 1 || e.Low > 3 || e.High < 4 || e.High > 100 || e.Count != 6 {
		t.Errorf("got %+v, want the median 3.5 of 6 values, inside its interval", e)
	}
	if again := estimate([]float64{5, 1, 4, 2, 3, 100}); again != e {
		t.Errorf("the same values give %+v and %+v", e, again)
	}
}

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

// A backend compared with itself shows no difference in at least nine runs out of ten.
func TestNoDifference(t *testing.T) {
	slow.Test(t)
	const runs = 40
	wrong := 0
	for seed := range uint64(runs) {
		if r := simulated(seed, 7, func(string) float64 { return 1 }); !strings.HasPrefix(verdict(r, judge(r))[0], "No difference") {
			wrong++
		}
	}
	if wrong > runs/10 {
		t.Errorf("a difference was found in %d of %d runs", wrong, runs)
	}
}

func TestDifference(t *testing.T) {
	r := simulated(7, 7, func(measure string) float64 {
		if measure == "commit_p50" {
			return 3
		}
		return 1
	})
	lines := verdict(r, judge(r))
	if len(lines) != 1 || !strings.HasPrefix(lines[0], "one commits a single change faster than two: ") {
		t.Errorf("unexpected verdict %q", lines)
	}
}

// A violated guarantee is the headline, and the figures of that backend are void.
func TestViolatedGuarantee(t *testing.T) {
	r := simulated(7, 6, func(string) float64 { return 0.2 })
	r.Faults = []Fault{{Contender: 1, Round: 2, During: "outage_kill", What: "3 acknowledged records were lost"}}
	lines := verdict(r, judge(r))
	if len(lines) != 1 || !strings.HasPrefix(lines[0], "two cannot be trusted: 3 acknowledged records were lost (round 3") {
		t.Errorf("unexpected verdict %q", lines)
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

func TestTooFewRoundsAreInconclusive(t *testing.T) {
	r := simulated(7, 3, func(string) float64 { return 10 })
	if lines := verdict(r, judge(r)); !strings.HasPrefix(lines[0], "Too few rounds") {
		t.Errorf("unexpected verdict %q", lines)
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
	got, err := parseOptions("log_store=raft-wal&max_inflight=64&fast=true")
	if err != nil || len(got) != 3 || got["log_store"] != "raft-wal" || got["max_inflight"] != 64.0 || got["fast"] != true {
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
