package conformance

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Selected returns the cases that o asks for.
func Selected(o Options) []Case {
	all := append(Cases(), topicCases...)
	wanted := patterns(o.Only, o.OnlyAny)
	only, skip := matching(all, wanted), matching(all, patterns(o.Skip, o.SkipAny))
	return slices.DeleteFunc(all, func(c Case) bool {
		return c.Level > o.Level || c.Topics && o.Topics == TopicsSkipped || len(wanted) > 0 && !only[c.String()] || skip[c.String()]
	})
}

// patterns returns those of its arguments that are not empty.
func patterns(one string, more []string) []string {
	return slices.DeleteFunc(append([]string{one}, more...), func(p string) bool { return p == "" })
}

// partial reports whether o may leave out cases of its level.
func (o Options) partial() bool {
	return len(patterns(o.Only, o.OnlyAny))+len(patterns(o.Skip, o.SkipAny)) > 0 || o.Nodes > 0 && o.Nodes < 3
}

// matching returns the cases that any of the patterns selects, by their String. A pattern that is a case's number is
// not looked for in names.
func matching(all []Case, patterns []string) map[string]bool {
	found := map[string]bool{}
	for _, p := range patterns {
		matches := func(c Case) bool { return c.beginsWith(p) }
		if !slices.ContainsFunc(all, matches) {
			matches = func(c Case) bool { return containsWhole(c.Name, p) }
		}
		for _, c := range all {
			found[c.String()] = found[c.String()] || matches(c)
		}
	}
	return found
}

// beginsWith reports whether pattern is c's number, which the beginning of its name may follow.
func (c Case) beginsWith(pattern string) bool {
	digits, name, _ := strings.Cut(strings.TrimSpace(pattern), " ")
	number, err := strconv.Atoi(digits)
	return err == nil && number == c.Number && strings.HasPrefix(c.Name, name)
}

var numbers = regexp.MustCompile(`\d+`)

// containsWhole reports whether name contains text without splitting a number.
func containsWhole(name, text string) bool {
	return strings.Contains(" "+numbers.ReplaceAllString(name, "<$0>"), numbers.ReplaceAllString(text, "<$0>"))
}
