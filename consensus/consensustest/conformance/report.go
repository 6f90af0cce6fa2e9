package conformance

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/consensus"
)

// Report holds the kit's results for one backend.
type Report struct {
	Backend  string
	Version  string
	Contract string
	Front    string
	SHA256   string // checksum of the executable, if the caller knows it
	Level    int
	Quick    bool
	Seed     uint64
	Partial  bool // not every case of the level was selected
	Hopeless bool // the run ended early, since no leader ever became ready
	Members  int  // size of the largest cluster that the backend supports
	// Limits and Capabilities are as declared by the backend.
	Limits       consensus.Limits
	Capabilities []consensus.Capability
	Started      time.Time
	Finished     time.Time
	Results      []Result
	// TopicResults holds the results of the topic cases, which count only towards CarriesTopics.
	TopicResults []Result

	unfitForTopics string // what the backend's description lacks
	topicsRequired bool
}

// NewReport returns a report without results.
func NewReport(front Front, o Options, d consensus.Description) *Report {
	r := &Report{
		Backend: d.Backend, Version: d.Version, Contract: fmt.Sprintf("1.%d", d.ContractMinor), Front: front.Name(),
		Level: o.Level, Quick: o.Quick, Seed: o.Seed, Partial: o.partial(), Started: time.Now(),
		Members: int(d.Limits.MaxMembers), Limits: d.Limits, Capabilities: d.Capabilities, topicsRequired: o.Topics == TopicsRequired,
	}
	if err := d.CheckTopics(); err != nil {
		r.unfitForTopics = err.Error()
	}
	return r
}

// Add adds the result of one case.
func (r *Report) Add(one Result) {
	if one.Case.Topics {
		r.TopicResults = append(r.TopicResults, one)
	} else {
		r.Results = append(r.Results, one)
	}
}

// decisive returns the results that Passed depends on.
func (r *Report) decisive() []Result {
	if len(r.Results) == 0 {
		return r.TopicResults
	}
	return r.Results
}

// Passed reports whether at least one case ran, none found a violation, and all could be set up. Topic cases count only if
// no other case was selected.
func (r *Report) Passed() bool {
	return !r.Idle() && !r.Incomplete() && !slices.ContainsFunc(r.decisive(), Result.Failed)
}

// Incomplete reports whether no case found a violation, but some could not be set up.
func (r *Report) Incomplete() bool {
	return slices.ContainsFunc(r.decisive(), Result.wasNotSetUp) && !slices.ContainsFunc(r.decisive(), Result.Failed)
}

// Idle reports whether no case was run.
func (r *Report) Idle() bool {
	return !slices.ContainsFunc(r.decisive(), func(one Result) bool { return one.Skipped == "" })
}

// notOffered names the optional capabilities that the kit has cases for, but that the backend does not claim.
func (r *Report) notOffered() (names []string) {
	for _, c := range Cases() {
		if c.Needs != 0 && !slices.Contains(r.Capabilities, c.Needs) {
			names = append(names, c.Needs.String())
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// RuleResult is the result for one rule.
type RuleResult struct {
	Rule   string   `json:"rule"`
	Judged int      `json:"judged"` // number of cases that checked it
	Broken []string `json:"broken_in,omitempty"`
	// Statement states a broken rule in one sentence.
	Statement string `json:"statement,omitempty"`
	// NotJudged explains why the rule is unconfirmed although its cases found nothing: none of them could observe
	// whether data was on disk, or the injected faults missed a part of the plugin.
	NotJudged string `json:"not_judged,omitempty"`
	// NotRun lists the distinct reasons why cases that check the rule were skipped.
	NotRun []string `json:"not_run,omitempty"`
	// NotOffered reports that the rule is a capability that the backend does not claim. A case may still have checked that
	// the backend refuses its use.
	NotOffered bool `json:"not_offered,omitempty"`
	// NotSetUp is the number of cases that check the rule, but could not be set up.
	NotSetUp int `json:"not_set_up,omitempty"`
	// Times holds the longest observed times, if the rule has a time limit.
	Times []Timed `json:"times,omitempty"`
}

// Verdict summarizes the result in a few words.
func (r RuleResult) Verdict() string {
	switch {
	case len(r.Broken) > 0 && r.Rule == machineRule:
		return "could not continue in " + strings.Join(r.Broken, "; ")
	case len(r.Broken) > 0:
		return "BROKEN in " + strings.Join(r.Broken, "; ")
	case r.NotOffered:
		return "not offered"
	case r.NotJudged != "":
		return "not judged: " + r.NotJudged
	case r.Judged == 0 && len(r.NotRun) == 1 && strings.HasPrefix(r.NotRun[0], notApplicable):
		return r.NotRun[0]
	case r.Judged == 0:
		return "not run: " + strings.Join(r.NotRun, "; ")
	case r.NotSetUp > 0:
		return fmt.Sprintf("not judged: %s could not be set up; ok in %s%s", countCases(r.NotSetUp), countCases(r.Judged), r.timesText())
	default:
		return "ok, " + countCases(r.Judged) + r.timesText()
	}
}

// timesText returns what follows the verdict on a rule with a time limit.
func (r RuleResult) timesText() string {
	if len(r.Times) == 0 && slices.Contains(timedRules, r.Rule) {
		return "; its time limit was not measured"
	}
	var text strings.Builder
	for _, t := range r.Times {
		fmt.Fprintf(&text, "; %s", t)
	}
	return text.String()
}

// Rules returns the rules of the level's cases in order, whether or not they could be checked.
func (r *Report) Rules() []RuleResult { return r.rulesOf(r.Results) }

// TopicRules is like Rules, for the topic cases.
func (r *Report) TopicRules() []RuleResult { return r.rulesOf(r.TopicResults) }

func (r *Report) rulesOf(results []Result) []RuleResult {
	byRule := map[string]*RuleResult{}
	get := func(rule string) *RuleResult {
		if byRule[rule] == nil {
			byRule[rule] = &RuleResult{Rule: rule}
		}
		return byRule[rule]
	}
	for _, one := range results {
		for _, rule := range one.Case.Rules {
			why := one.Skipped
			if one.unfinished && !slices.Contains(one.BrokenRules(), rule) {
				why = "the case " + one.Case.String() + " was aborted"
			}
			switch r := get(rule); {
			case why == "":
				r.Judged++
			case !slices.Contains(r.NotRun, why):
				r.NotRun = append(r.NotRun, why)
			}
			if one.wasNotSetUp() {
				get(rule).NotSetUp++
			}
		}
		for _, t := range one.Times {
			get(t.Rule).Times = keepWorst(get(t.Rule).Times, t)
		}
		for _, rule := range one.BrokenRules() {
			get(rule).Statement = statements[rule]
			get(rule).Broken = append(get(rule).Broken, one.Case.String())
		}
	}
	var out []RuleResult
	notOffered := r.notOffered()
	for _, rule := range slices.Sorted(maps.Keys(byRule)) {
		one := byRule[rule]
		one.NotOffered = slices.Contains(notOffered, strings.ReplaceAll(strings.ToLower(rule), "_", "-"))
		if one.NotJudged = cmp.Or(r.diskNotSeen(rule), r.faultNotFelt(rule)); one.NotJudged != "" {
			one.Judged = 0
		}
		out = append(out, *one)
	}
	return out
}

// faultNotFelt returns why S2 is unconfirmed: the cases that passed say nothing about files that a fault has missed.
func (r *Report) faultNotFelt(rule string) string {
	for _, one := range r.Results {
		if rule == "S2" && slices.Contains(one.Case.Rules, rule) && strings.HasPrefix(one.Skipped, faultMissed) {
			return one.Skipped
		}
	}
	return ""
}

// diskNotSeen returns why no case could check a durability rule. It returns "" if one did, and for all other rules.
func (r *Report) diskNotSeen(rule string) (why string) {
	for _, c := range diskCases {
		if !slices.Contains(c.Rules, rule) {
			continue
		}
		if r.onStore() {
			return storesDisks
		}
		if why == "" {
			why = fmt.Sprintf("only the cases numbered %d check whether data is on disk, and none of them was selected", c.Number)
		}
		for _, one := range r.Results {
			switch {
			case one.Case.String() != c.String():
			case one.unfinished:
				why = "the case " + c.String() + " was aborted"
			case one.Skipped == "":
				return ""
			default:
				why = one.Skipped
			}
		}
	}
	return why
}

// BrokenRules returns the distinct rules that the case found violated. A case whose plugin did not start fails
// without one.
func (r Result) BrokenRules() []string {
	broken := map[string]bool{}
	for _, f := range r.Findings {
		broken[f.Rule] = true
	}
	delete(broken, startRule)
	return slices.Sorted(maps.Keys(broken))
}
