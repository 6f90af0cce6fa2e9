package compare

import (
	"fmt"
	"math"
	"strings"

	"github.com/quorate/quorate/core/humanize"
)

// The columns of a check.
const oldBuild, newBuild = 0, 1

// leastRounds is the share of the old build's rounds that the new one must have in a measure. It allows for a round
// that a busy machine has spoilt.
const leastRounds = 0.75

// verdict is the outcome of --fail-if-worse.
type verdict struct {
	Passed bool
	reason string
}

// Text returns the verdict as a sentence.
func (v verdict) Text() string {
	if v.Passed {
		return "Check passed: " + v.reason + "."
	}
	return "Check failed: " + v.reason + "."
}

// check says whether the second contender is clearly worse than the first, by more than the run's share. It returns nil
// if the run has no share. A run that could not have shown a regression fails too, or a broken build would pass.
func (r *Result) check(findings []Finding) *verdict {
	if r.FailIfWorse == nil || len(r.Contenders) != 2 {
		return nil
	}
	share := *r.FailIfWorse
	if obstacle := r.obstacle(findings); obstacle != "" {
		return &verdict{reason: obstacle}
	}
	measures, undecided := r.checked(findings)
	if len(measures) == 0 {
		return &verdict{reason: fmt.Sprintf("no metric has the %d rounds that an interval needs, without a \"never\" of %s", minRounds, r.label(oldBuild))}
	}
	// The measures share the error rate. Only one end of each interval can fail the check, so the other may miss as often.
	miss := 2 * errorRate / float64(len(measures))
	var regressions, vague []string
	for _, m := range measures {
		d := r.pair(m, oldBuild, newBuild, miss).Difference
		switch {
		case m.isWorseBy(d, share):
			regressions = append(regressions, fmt.Sprintf("the %s (%s)", m.Name, m.shift(d.Value)))
		case m.isVague(d):
			vague = append(vague, "the "+m.Name)
		}
	}
	caveat := ""
	if len(undecided) > 0 {
		caveat += "; " + enumerate(undecided) + " could not be judged"
	}
	if len(vague) > 0 {
		caveat += "; " + tooVague + ": " + enumerate(vague)
	}
	than := fmt.Sprintf("worse than %s by more than %s %%", r.label(oldBuild), percentOf(share))
	if len(regressions) > 0 {
		return &verdict{reason: fmt.Sprintf("%s is clearly %s in %s%s", r.label(newBuild), than, enumerate(regressions), caveat)}
	}
	return &verdict{Passed: true, reason: fmt.Sprintf("%s is not clearly %s, in %s%s", r.label(newBuild), than, humanize.Plural(len(measures), "metric"), caveat)}
}

// obstacle returns why the new build fails whatever its values are, or "".
func (r *Result) obstacle(findings []Finding) string {
	switch {
	case len(r.Faults) > 0:
		return "a contender lost or changed data"
	case r.Interrupted:
		return "the run did not finish"
	}
	var lacking []string
	for _, f := range findings {
		if r.compares(f.Measure) && r.lacksRounds(f.Measure) {
			lacking = append(lacking, "the "+f.Name)
		}
	}
	if len(lacking) > 0 {
		return fmt.Sprintf("%s has too few values of %s; the warnings and notes say why", r.label(newBuild), enumerateFirst(lacking))
	}
	return ""
}

// lacksRounds reports whether clearly fewer rounds of a measure count for the new build than for the old one. Only a
// trial that does not apply is an excuse: a crash or a fallback to in-sync replicas is none.
func (r *Result) lacksRounds(m Measure) bool {
	due := r.byRound(m, oldBuild)
	for _, o := range r.about(r.Omissions, m.Key, newBuild) {
		if !o.Failed {
			delete(due, o.Round)
		}
	}
	got := 0
	for _, s := range r.counted(m.Key, newBuild) {
		if s.Value > 0 || !m.Higher { // a throughput of 0 enters no comparison
			got++
		}
	}
	// After a "never" of the old build no interval can fail the check, so the recoveries are counted instead.
	oldNevers := r.nevers(m.Key, oldBuild)
	stopsRecovering := oldNevers > 0 && r.nevers(m.Key, newBuild)-oldNevers > got/2
	return stopsRecovering || float64(got) < leastRounds*float64(len(due))
}

// checked returns the measures that can show a regression, and the names of those that have values but cannot.
func (r *Result) checked(findings []Finding) (measures []Measure, undecided []string) {
	for _, f := range findings {
		p, compared := f.pairOf(oldBuild, newBuild)
		switch {
		case compared && p.hasInterval() && !p.unknownFirst:
			measures = append(measures, f.Measure)
		case r.compares(f.Measure) && f.Estimates[oldBuild].Count+f.Estimates[newBuild].Count > 0:
			undecided = append(undecided, "the "+f.Name)
		}
	}
	return measures, undecided
}

// isWorseBy reports whether a whole interval is worse than the first series by more than a share of its mean. An absolute
// measure must also be worse by enough to matter.
func (m Measure) isWorseBy(d Difference, share float64) bool {
	if m.Higher {
		share = -share
	}
	limit := math.Log1p(share)
	if m.absolute {
		limit = math.Copysign(max(m.least, math.Abs(share)*d.Base), share)
	}
	if m.Higher {
		return d.High < limit
	}
	return d.Low > limit
}

// percentOf formats a share as a percentage, without the sign.
func percentOf(share float64) string {
	return strings.TrimSuffix(strings.TrimRight(fmt.Sprintf("%.4f", 100*share), "0"), ".")
}
