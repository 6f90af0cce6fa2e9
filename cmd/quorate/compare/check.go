package compare

import (
	"fmt"
	"math"
	"strings"

	"github.com/quorate/quorate/core/view/phrase"
)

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
	const old, changed = 0, 1
	share := *r.FailIfWorse
	measures, obstacle := r.checked(findings)
	if obstacle != "" {
		return &verdict{reason: obstacle}
	}
	// The measures share the error rate. Only one end of each interval can fail the check, so the other may miss as often.
	miss := 2 * errorRate / float64(len(measures))
	var regressions []string
	for _, m := range measures {
		if d := r.pair(m, old, changed, miss).Difference; m.isWorseBy(d, share) {
			regressions = append(regressions, fmt.Sprintf("the %s (%s)", m.Name, m.shift(d.Value)))
		}
	}
	than := fmt.Sprintf("worse than %s by more than %s %%", r.label(old), percentOf(share))
	if len(regressions) > 0 {
		return &verdict{reason: fmt.Sprintf("%s is clearly %s in %s", r.label(changed), than, enumerate(regressions))}
	}
	return &verdict{Passed: true, reason: fmt.Sprintf("%s is not clearly %s, in %s", r.label(changed), than, phrase.Plural(len(measures), "metric"))}
}

// checked returns the measures that the check judges, or what prevents it.
func (r *Result) checked(findings []Finding) (measures []Measure, obstacle string) {
	switch {
	case len(r.Faults) > 0:
		return nil, "a contender lost or changed data"
	case r.Interrupted:
		return nil, "the run did not finish"
	}
	var lacking []string
	for _, f := range findings {
		// An omission is a trial that does not apply, or one that went wrong by no fault of the backend.
		excused := len(r.about(r.Omissions, f.Key, 1)) > 0
		p, compared := f.pairOf(0, 1)
		switch {
		case compared && p.hasInterval():
			measures = append(measures, f.Measure)
		case r.compares(f.Measure) && !excused && len(r.byRound(f.Measure, 0)) >= minRounds && len(r.byRound(f.Measure, 1)) < minRounds:
			lacking = append(lacking, "the "+f.Name)
		}
	}
	if len(lacking) > 0 {
		return nil, fmt.Sprintf("%s has too few values of %s; the warnings and notes say why", r.label(1), enumerateFirst(lacking))
	}
	if len(measures) == 0 {
		return nil, fmt.Sprintf("no metric has the %d rounds that an interval needs", minRounds)
	}
	return measures, ""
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
