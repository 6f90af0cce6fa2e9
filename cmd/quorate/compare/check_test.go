package compare

import (
	"io"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/aclements/go-moremath/stats"
)

func TestCheck(t *testing.T) {
	const passes = "Check passed: two is not clearly worse than one by more than 10 %, in "
	changed := func(r *Result, change func(*Result)) *Result {
		change(r)
		return r
	}
	withoutTopics := func() *Result { return steady(6, figures{"commit_p50": {1, 1}, "records_mb": {100}}) }
	remarks := func(key string, contender, rounds int) (out []Remark) {
		for round := range rounds {
			out = append(out, visit{contender: contender, round: round}.remark(key, "why"))
		}
		return out
	}
	fallingBack := func(contender, rounds int) *Result {
		r := steady(20, figures{"commit_p50": {1, 1}, "records_mb": {100, 100}})
		r.Fallbacks = remarks("records_mb", contender, rounds)
		return r
	}
	crashing := changed(steady(6, figures{"commit_p50": {1, 1}}), func(r *Result) {
		r.Focused = false
		for round := range r.Rounds {
			(&run{result: r}).noteTrial(&trial{scenario: scenarios[0], visit: visit{round: round}, availability: reelected, recovered: true})
			(&run{result: r}).noteTrial(&trial{scenario: scenarios[0], visit: visit{contender: 1, round: round}, failed: io.EOF})
		}
	})
	triedOnce := func(omission Remark) *Result {
		r := steady(6, figures{"commit_p50": {1, 1}}).add("half_cut", 0, 1)
		r.Focused, r.Omissions = false, []Remark{omission}
		return r
	}
	// never returns a run in which each build does not recover in its first rounds.
	never := func(rounds ...int) *Result {
		r := steady(6, figures{"commit_p50": {1, 1}, killTopic: {1, 5}})
		for i, s := range r.Samples {
			r.Samples[i].Never = s.Measure == killTopic && s.Round < rounds[s.Contender]
		}
		return r
	}
	const tooFew = "Check failed: two has too few values of "
	for _, tt := range []struct {
		name string
		r    *Result
		want string
	}{
		{"equal", steady(6, figures{"commit_p50": {1, 1}, "records_mb": {100, 100, 10}}), passes + "2 metrics."},
		{"better", steady(6, figures{"commit_p50": {2, 1}, "records_mb": {100, 200}}), passes},
		{"worse within the share", steady(6, figures{"commit_p50": {1, 1.08}, "records_mb": {100, 92}}), passes},
		{"worse, but not clearly", steady(4, figures{"commit_p50": {1}}).add("commit_p50", 1, 0.9, 1.6, 1, 1.5), passes},
		{
			"worse", steady(6, figures{"commit_p50": {1, 1.2}, "records_mb": {100, 88}, "records_p50": {2, 1}}),
			"Check failed: two is clearly worse than one by more than 10 % in the throughput (-12 %) and the metadata commit latency (+20 %).",
		},
		{"an outage of milliseconds doubles", steady(6, figures{freezeTopic: {0.008, 0.016}}), passes},
		{"a long outage grows a little", steady(6, figures{freezeTopic: {2, 2.15}}), passes},
		{"an outage grows", steady(6, figures{killTopic: {0.06, 0.6}}), "in the outage after a killed leader (+0.540 s)."},
		{"it no longer recovers", tried(t, 6, always(reelected), always(stuck)), "Check failed: two is clearly worse"},
		{"it no longer carries topics", withoutTopics(), "Check failed: two has too few values of the throughput"},
		{"a trial does not apply", changed(withoutTopics(), func(r *Result) { r.Omissions = remarks("records_mb", 1, 6) }), passes},
		{"it applies to some rounds", changed(withoutTopics(), func(r *Result) { r.Omissions = remarks("records_mb", 1, 1) }), tooFew},
		{"it crashes in a scenario", saved(t, crashing), tooFew + "the wait for a commit"},
		{"it fails the only trial", triedOnce(visit{contender: 1}.failure("half_cut", io.EOF)), tooFew + "the outage with an isolated leader"},
		{"the only trial does not apply", triedOnce(visit{contender: 1}.remark("half_cut", keepsStore)), passes + "1 metric; the outage with an isolated leader could not"},
		{"it mostly falls back", fallingBack(1, 17), tooFew + "the throughput"},
		{"it seldom falls back", fallingBack(1, 2), passes + "2 metrics."},
		{"the old one always falls back", fallingBack(0, 20), passes + "1 metric; the throughput could not be judged."},
		{"too noisy", steady(4, figures{"commit_p50": {1}}).add("commit_p50", 1, 0.3, 3, 0.4, 4), passes + "1 metric; not measured well enough: the metadata commit latency."},
		{"no throughput", steady(6, figures{"commit_p50": {1, 1}, "records_mb": {100, 0}}), tooFew + "the throughput"},
		{"the old one once does not recover", never(1, 0), passes + "1 metric; the outage after a killed leader could not be judged."},
		{"and the new one never does", never(1, 6), tooFew + "the outage after a killed leader"},
		{"two rounds", steady(2, figures{"commit_p50": {1, 1}}), "Check failed: no metric has the 3 rounds"},
		{"Ctrl-C", changed(steady(6, example), func(r *Result) { r.Interrupted = true }), "Check failed: the run did not finish."},
		{"lost data", changed(steady(6, example), func(r *Result) { r.Faults = []Fault{{Contender: 1}} }), "Check failed: a contender lost"},
	} {
		tt.r.FailIfWorse = new(0.1)
		if got := tt.r.check(judge(tt.r)).Text(); !strings.Contains(got, tt.want) {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

func TestCheckInEveryFormat(t *testing.T) {
	r := steady(6, figures{"commit_p50": {1, 2}})
	if got := printed(t, r.PrintTable); strings.Contains(got, "Check") {
		t.Errorf("a run without a share has a check: %s", got)
	}
	r.FailIfWorse = new(0.0)
	r = saved(t, r)
	for _, write := range []func(io.Writer) error{r.PrintTable, r.PrintMarkdown, r.PrintHTML} {
		before, _, _ := strings.Cut(printed(t, write), "Recommendation")
		wantAll(t, before, "Check failed: two is clearly worse than one by more than 0 % in")
	}
	wantAll(t, command(Config{FailIfWorse: new(0.025)}), " --fail-if-worse 2.5%")
}

func TestCheckFlagIsChecked(t *testing.T) {
	wantRefused(t, map[string]string{
		"a b --fail-if-worse 5": "not a percentage", "a b --fail-if-worse=": "not a percentage", "a b --fail-if-worse 100%": "less than 100%",
		"a b c --fail-if-worse 5%": "two backends", "a b --fail-if-worse 5% --rounds 2": "at least 3 rounds",
	})
}

// noiseOf returns the rounds of two backends in a real run, by measure. The second's values are scaled to the mean of the
// first's, so that only their noise differs.
func noiseOf(from *Result, first, second int) map[string][][2]float64 {
	rounds := map[string][][2]float64{}
	for _, key := range headlines {
		a, b := from.paired(Measure{Key: key}, first, second)
		for i := range a {
			rounds[key] = append(rounds[key], [2]float64{math.Exp(a[i]), math.Exp(b[i] - stats.Mean(b) + stats.Mean(a))})
		}
	}
	return rounds
}

// resampled returns a check of whole rounds that are drawn from those, each with its two turns in a random order. The second
// contender is slower by a factor in everything but its outages.
func resampled(random *rand.Rand, rounds map[string][][2]float64, slower float64) *Result {
	r := named(&Result{Focused: true, Workload: defaultWorkload, FailIfWorse: new(0.05)})
	r.Rounds = Config{FailIfWorse: r.FailIfWorse}.limit()
	for round := range r.Rounds {
		drawn, order := random.IntN(1<<20), random.IntN(2)
		for _, m := range Measures {
			all := rounds[m.Key]
			isLeftOut := slices.Contains(agenda(0), m.Key) && !slices.Contains(agenda(round), m.Key)
			if len(all) == 0 || isLeftOut {
				continue
			}
			turns := all[drawn%len(all)]
			old, changed := turns[order], turns[1-order]
			if m.Higher {
				changed /= slower
			} else if !m.absolute {
				changed *= slower
			}
			r.Samples = append(r.Samples, Sample{Measure: m.Key, Round: round, Value: old}, Sample{Measure: m.Key, Contender: 1, Round: round, Value: changed})
		}
	}
	return r
}

// The manual promises these rates. test/compare has the same test on real processes, which takes hours.
func TestCheckOnResampledRuns(t *testing.T) {
	const runs = 100
	for _, name := range []string{focusedResult, backendsResult} {
		from := readResult(t, name)
		for first := 0; first+1 < len(from.Contenders); first += 2 {
			random, rounds := rand.New(rand.NewPCG(1, 2)), noiseOf(from, first, first+1)
			failures := func(slower float64) (count int) {
				for range runs {
					r := resampled(random, rounds, slower)
					if !r.check(judge(r)).Passed {
						count++
					}
				}
				return count
			}
			found, falseAlarms := failures(1.2), failures(1)
			t.Logf("%s, %s and %s: of %d checks, %d fail with a slowdown, and %d without", name, from.label(first), from.label(first+1), runs, found, falseAlarms)
			if found < runs*9/10 || falseAlarms > runs/20 {
				t.Error("want at least 9 in 10, and at most 1 in 20")
			}
		}
	}
}
