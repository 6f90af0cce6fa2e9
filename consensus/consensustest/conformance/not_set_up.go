package conformance

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/consensus"
)

// notSetUp begins the reason why a case that the backend has to pass did not reach its situation. A run with such a case
// does not pass.
const notSetUp = "the situation could not be set up"

// The reasons for that which a repetition cannot cure.
const (
	noLink   = notSetUp + ": the kit has no link to the store"
	bypassed = notSetUp + ": the plugin bypasses the kit's proxies"
)

// maxRepeats is how often a case is repeated that a busy machine may have kept from being set up.
const maxRepeats = 2

func (r Result) wasNotSetUp() bool { return strings.HasPrefix(r.Skipped, notSetUp) }

// wasEvaded reports whether the backend has avoided the case's situation in a way that the contract allows.
func (r Result) wasEvaded() bool {
	return strings.HasPrefix(r.Skipped, faultMissed) || strings.HasPrefix(r.Skipped, logKept)
}

// mayBeSetUpLater reports whether the case was not set up, and the machine may be the cause.
func (r Result) mayBeSetUpLater() bool {
	return r.wasNotSetUp() && r.Skipped != noLink && !strings.HasPrefix(r.Skipped, bypassed)
}

func casesWhere(results []Result, matches func(Result) bool) (cases []Case) {
	for _, one := range results {
		if matches(one) {
			cases = append(cases, one.Case)
		}
	}
	return cases
}

// repeatAlone runs cases again, one at a time, and replaces their results. It stops at one that cannot be set up then
// either, because the run can no longer pass.
func repeatAlone(ctx context.Context, front Front, o Options, d consensus.Description, results []*Result) {
	for _, r := range results {
		for try := 0; try < maxRepeats && r.mayBeSetUpLater() && ctx.Err() == nil; try++ {
			o.Log.Info("repeating a case", "case", r.Case.String(), "reason", r.Skipped)
			*r = RunCase(ctx, front, o, r.Case, d)
		}
		if r.wasNotSetUp() {
			return
		}
	}
}

// withoutLink says what a run has not shown because its store has no link, or returns "".
func (r *Report) withoutLink() string {
	missed := casesWhere(r.Results, func(one Result) bool { return one.Skipped == noLink })
	if len(missed) == 0 {
		return ""
	}
	return fmt.Sprintf("what the backend does when its store is unreachable or slow, or an answer is lost (%s): "+
		"the options have no TCP address, so the kit has no link that it could cut. A store in a local file has none; "+
		"for any other, give its address as a URL or as host:port. To run only the other cases, add%s", countCases(len(missed)), r.skipFlags(missed))
}

// skipFlags returns the flags that leave cases out. It names a number alone if no other case with it has run.
func (r *Report) skipFlags(cases []Case) string {
	var flags []string
	for _, c := range cases {
		pattern := strconv.Itoa(c.Number)
		if slices.ContainsFunc(r.Results, func(one Result) bool { return one.Case.Number == c.Number && one.Skipped == "" }) {
			pattern = strconv.Quote(c.String())
		}
		if flag := " --skip " + pattern; !slices.Contains(flags, flag) {
			flags = append(flags, flag)
		}
	}
	return strings.Join(flags, "")
}
