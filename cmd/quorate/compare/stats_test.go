package compare

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

// The values differ by 0.1, 0.2 and 0.3, so the standard error is 0.1/√3. Tables give t = 4.303 for two degrees of
// freedom, and 2.776 for four.
func TestIntervalsAgainstTables(t *testing.T) {
	for _, tt := range []struct {
		name      string
		got       Difference
		halfWidth float64
	}{
		{"paired", Measure{}.pairedDifference([]float64{5, 1, 3}, []float64{5.1, 1.2, 3.3}, 0.05), 4.303 * 0.1 / math.Sqrt(3)},
		{"unpaired", Measure{}.unpairedDifference([]float64{0.9, 1, 1.1}, []float64{1.1, 1.2, 1.3}, 0.05), 2.776 * 0.1 * math.Sqrt(2.0/3)},
	} {
		got, want := []float64{tt.got.Low, tt.got.Value, tt.got.High}, []float64{0.2 - tt.halfWidth, 0.2, 0.2 + tt.halfWidth}
		if !slices.EqualFunc(got, want, func(a, b float64) bool { return math.Abs(a-b) < 1e-4 }) {
			t.Errorf("%s: got %v, want %v", tt.name, got, want)
		}
	}
}

// noise draws a sample's logarithm. Its mean is the same for every column.
type noise func(*rand.Rand, Measure) float64

func normal(deviation float64) noise {
	return func(r *rand.Rand, _ Measure) float64 { return deviation * r.NormFloat64() }
}

// stalls is skewed: most samples are close together, and a few are several times as large.
func stalls(r *rand.Rand, _ Measure) float64 { return 0.2 * math.Pow(r.ExpFloat64(), 2) }

// observed resembles test/compare/testdata/focused.json, in which an outage after a kill ends with one of the first retries.
func observed(r *rand.Rand, m Measure) float64 {
	if m.step == 0 {
		return 0.05 * r.NormFloat64()
	}
	retries := []float64{1, 1, 1, 1, 1, 1, 2, 2, 3, 4}[r.IntN(10)]
	return math.Log(0.007+retries*retry) + 0.01*r.NormFloat64()
}

// addRound adds a round of the focused run, in which the figures of the second backend are multiplied by factor. Its
// outages instead include a random election timeout, with the mean timeoutOf. The machine drifts from round to round.
func addRound(r *Result, random *rand.Rand, draw noise, factor float64) {
	drift := 0.1 * random.NormFloat64()
	for _, m := range Measures {
		optional := slices.Contains(agenda(0), m.Key)
		if !m.isHeadline() || (optional && !slices.Contains(agenda(r.Rounds), m.Key)) {
			continue
		}
		for c := range r.columns(m.Topic) {
			if c == len(r.Contenders) && !slices.Contains(agenda(r.Rounds), isrTurn) {
				continue
			}
			s := Sample{Round: r.Rounds, Value: math.Exp(drift + draw(random, m))}
			s.Measure, s.Contender = r.locate(m.Key, c)
			if c == 1 && m.absolute {
				s.Value += timeoutOf(factor) * (0.5 + random.Float64())
			} else if c == 1 {
				s.Value *= factor
			}
			r.Samples = append(r.Samples, s)
		}
	}
	r.Rounds++
}

// timeoutOf returns the time that makes an outage of one retry longer by a factor.
func timeoutOf(factor float64) float64 { return (factor - 1) * retry }

func focusedRun(random *rand.Rand, rounds int, draw noise, factor float64) *Result {
	r := &Result{Focused: true, Workload: defaultWorkload, Contenders: make([]Contender, 2)}
	for range rounds {
		addRound(r, random, draw, factor)
	}
	return r
}

// misses reports whether any interval of a run misses its true difference. With a factor of 1, that is a false alarm.
func misses(r *Result, factor float64) bool {
	factors := []float64{1, factor, 1}
	return slices.ContainsFunc(judge(r), func(f Finding) bool {
		return slices.ContainsFunc(f.Pairs, func(p Pair) bool {
			truth := math.Log(factors[p.B] / factors[p.A])
			if f.absolute {
				truth = timeoutOf(factors[p.B]) - timeoutOf(factors[p.A])
			}
			return truth < p.Low || truth > p.High
		})
	})
}

// wantErrorRate fails if more runs were wrong than errorRate explains, allowing for the simulation's own error.
func wantErrorRate(t *testing.T, wrong, runs int) {
	t.Helper()
	expected := errorRate * float64(runs)
	t.Logf("%d of %d runs were wrong", wrong, runs)
	if allowed := expected + 2*math.Sqrt(expected); float64(wrong) > allowed {
		t.Errorf("want at most %.0f", allowed)
	}
}

func TestAllIntervalsHoldTogether(t *testing.T) {
	const runs = 500
	for _, tt := range []struct {
		name   string
		rounds int
		draw   noise
		factor float64
	}{
		{"equals in three rounds", 3, normal(0.3), 1},
		{"equals in a whole run", 12, normal(0.05), 1},
		{"equals that stall", 8, stalls, 1},
		{"equals that retry, in three rounds", 3, observed, 1},
		{"equals that retry, in a whole run", 12, observed, 1},
		{"15 % more", 8, observed, 1.15},
		{"16 times as much", 4, observed, 16},
	} {
		t.Run(tt.name, func(t *testing.T) {
			random, wrong := rand.New(rand.NewPCG(1, 2)), 0
			for range runs {
				if misses(focusedRun(random, tt.rounds, tt.draw, tt.factor), tt.factor) {
					wrong++
				}
			}
			wantErrorRate(t, wrong, runs)
		})
	}
}

// Earlier versions stopped when they saw a difference. At worst, they stopped at the first false one.
func TestRunsThatStoppedEarlyAreNotOverstated(t *testing.T) {
	const runs = 150
	random, wrong := rand.New(rand.NewPCG(1, 2)), 0
	for range runs {
		r := &Result{Focused: true, Contenders: make([]Contender, 2)}
		for r.Rounds < 12 {
			addRound(r, random, normal(0.1), 1)
			if misses(r, 1) {
				wrong++
				break
			}
		}
	}
	wantErrorRate(t, wrong, runs)
}

func TestDefaultRunFindsFifteenPercent(t *testing.T) {
	const runs = 200
	random, found := rand.New(rand.NewPCG(1, 2)), 0
	for range runs {
		if throughput := judge(focusedRun(random, 10, observed, 1.15))[0]; throughput.beats(1, 0) {
			found++
		}
	}
	if found < runs*9/10 {
		t.Errorf("the difference was found in %d of %d runs", found, runs)
	}
}

func TestDiffOfEqualRuns(t *testing.T) {
	const runs = 300
	random, wrong := rand.New(rand.NewPCG(1, 2)), 0
	for range runs {
		changes := changesBetween(named(focusedRun(random, 5, observed, 1)), named(focusedRun(random, 10, observed, 1)))
		if slices.ContainsFunc(changes, func(c change) bool { return c.clear }) {
			wrong++
		}
	}
	wantErrorRate(t, wrong, runs)
}

func named(r *Result) *Result {
	r.Contenders = []Contender{{Label: "one"}, {Label: "two"}}
	return r
}

// One of two equal backends may well need a second retry four times in a row.
func TestRetriesThatAgreeProveNothing(t *testing.T) {
	r := steady(4, example).add(killTopic, 0, 0.057, 0.058, 0.057, 0.056).add(killTopic, 1, 0.108, 0.107, 0.109, 0.108)
	for _, f := range judge(r) {
		if f.Key == killTopic && f.Pairs[0].decided() {
			t.Errorf("got %+v, want an interval that includes 0", f.Pairs[0].Difference)
		}
	}
}
