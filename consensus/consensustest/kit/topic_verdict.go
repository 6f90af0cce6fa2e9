package kit

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/consensus/consensustest/certificate"
)

// TopicsAnswer is the kit's answer to whether a backend can carry topics.
type TopicsAnswer = certificate.TopicsAnswer

// The answers.
const (
	TopicsYes       = certificate.TopicsYes
	TopicsNo        = certificate.TopicsNo
	TopicsNotJudged = certificate.TopicsNotJudged
)

// TopicsVerdict is an answer with its reason.
type TopicsVerdict = certificate.TopicsVerdict

// CarriesTopics returns the verdict. A backend earns it if its description allows topics, every topic case passed, and
// no other case failed.
func (r *Report) CarriesTopics() TopicsVerdict {
	if r.unfitForTopics != "" {
		return TopicsVerdict{Answer: TopicsNo, Why: r.unfitForTopics}
	}
	all := slices.Concat(r.Results, r.TopicResults)
	if broken := brokenRules(all); len(broken) > 0 {
		return TopicsVerdict{Answer: TopicsNo, Why: "it breaks " + strings.Join(broken, ", ")}
	}
	if slices.ContainsFunc(all, Result.Failed) {
		return TopicsVerdict{Answer: TopicsNotJudged, Why: "a case failed because of this machine"}
	}
	if len(r.TopicResults) == 0 && r.Level < topicsLevel {
		return TopicsVerdict{Answer: TopicsNotJudged, Why: fmt.Sprintf("the topic cases run at level %d and above", topicsLevel)}
	}
	if len(r.TopicResults) < len(topicCases) {
		return TopicsVerdict{Answer: TopicsNotJudged, Why: "not every topic case was selected"}
	}
	for _, one := range r.TopicResults {
		if one.Skipped != "" {
			return TopicsVerdict{Answer: TopicsNotJudged, Why: fmt.Sprintf("the case %s was not run: %s", one.Case, one.Skipped)}
		}
	}
	return TopicsVerdict{Answer: TopicsYes}
}

// brokenRules returns the distinct rules of the contract that the cases found violated, in order.
func brokenRules(results []Result) (rules []string) {
	for _, one := range results {
		rules = append(rules, one.BrokenRules()...)
	}
	slices.Sort(rules)
	return slices.DeleteFunc(slices.Compact(rules), func(rule string) bool { return rule == machineRule })
}
