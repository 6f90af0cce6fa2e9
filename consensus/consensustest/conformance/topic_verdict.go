package conformance

import (
	"fmt"
	"slices"
	"strings"
)

// TopicsAnswer is the kit's answer to whether a backend can carry topics.
type TopicsAnswer string

// The answers.
const (
	TopicsYes       TopicsAnswer = "yes"
	TopicsNo        TopicsAnswer = "no"
	TopicsNotJudged TopicsAnswer = "not judged"
)

// TopicsVerdict is the verdict "can carry topics". It is separate from the levels: a backend that does not earn it
// keeps its level and its certificate.
type TopicsVerdict struct {
	Answer TopicsAnswer `json:"verdict"`
	// Why says what is missing, broken or unchecked. It is empty for TopicsYes.
	Why string `json:"why,omitempty"`
}

// Earned reports whether the backend can carry topics.
func (v TopicsVerdict) Earned() bool { return v.Answer == TopicsYes }

// String returns the answer and its reason.
func (v TopicsVerdict) String() string {
	if v.Why == "" {
		return string(v.Answer)
	}
	return string(v.Answer) + ": " + v.Why
}

// CarriesTopics returns the verdict. A backend earns it if its description allows topics, every topic case passed, and
// no other case failed or could not be set up.
func (r *Report) CarriesTopics() TopicsVerdict {
	if r.unfitForTopics != "" {
		return TopicsVerdict{TopicsNo, r.unfitForTopics}
	}
	all := slices.Concat(r.Results, r.TopicResults)
	if broken := brokenRules(all); len(broken) > 0 {
		return TopicsVerdict{TopicsNo, "it breaks " + strings.Join(broken, ", ")}
	}
	if slices.ContainsFunc(all, Result.didNotStart) {
		return TopicsVerdict{TopicsNo, notStarted}
	}
	if slices.ContainsFunc(all, Result.Failed) {
		return TopicsVerdict{TopicsNotJudged, "a case failed because of this machine"}
	}
	if unset := casesWhere(r.Results, Result.wasNotSetUp); len(unset) > 0 {
		return TopicsVerdict{TopicsNotJudged, countCases(len(unset)) + " could not be set up"}
	}
	if len(r.TopicResults) == 0 && r.Level < topicsLevel {
		return TopicsVerdict{TopicsNotJudged, fmt.Sprintf("the topic cases run at level %d and above", topicsLevel)}
	}
	if len(r.TopicResults) < len(topicCases) {
		return TopicsVerdict{TopicsNotJudged, "not every topic case was selected"}
	}
	for _, one := range r.TopicResults {
		if one.Skipped != "" {
			return TopicsVerdict{TopicsNotJudged, fmt.Sprintf("the case %s was not run: %s", one.Case, one.Skipped)}
		}
	}
	return TopicsVerdict{Answer: TopicsYes}
}

// CarriesTopics returns the verdict of the run that earned the certificate.
func (c Certificate) CarriesTopics() TopicsVerdict {
	if c.Topics.Answer == "" {
		return TopicsVerdict{TopicsNotJudged, "the certificate predates the topic cases"}
	}
	return c.Topics
}

// brokenRules returns the distinct rules of the contract that the cases found violated, in order.
func brokenRules(results []Result) (rules []string) {
	for _, one := range results {
		rules = append(rules, one.BrokenRules()...)
	}
	slices.Sort(rules)
	return slices.DeleteFunc(slices.Compact(rules), func(rule string) bool { return rule == machineRule })
}
