package settings

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// These functions choose the safest of the values that config files propose for a cluster setting. There is at least one.

// largest chooses the largest number. An empty value stands for a default that follows the size of the cluster, up to unset.
func largest(unset float64) func([]string) string {
	rank := func(value string) float64 {
		if value == "" {
			return unset - 0.5
		}
		return number(value)
	}
	return func(values []string) string {
		return slices.MaxFunc(values, func(a, b string) int { return cmp.Compare(rank(a), rank(b)) })
	}
}

// largestLimit chooses the largest number, but a negative one means no limit.
func largestLimit(values []string) string {
	if at := slices.IndexFunc(values, func(v string) bool { return number(v) < 0 }); at >= 0 {
		return values[at]
	}
	return largest(0)(values)
}

func smallest(values []string) string {
	return slices.MinFunc(values, func(a, b string) int { return cmp.Compare(number(a), number(b)) })
}

// smallestLimit is like smallest, but 0 means no limit.
func smallestLimit(values []string) string {
	limits := slices.DeleteFunc(slices.Clone(values), func(v string) bool { return v == "0" })
	if len(limits) == 0 {
		return "0"
	}
	return smallest(limits)
}

func number(value string) float64 {
	f, _ := strconv.ParseFloat(value, 64) // checked when it was set
	return f
}

// firstOf chooses the first of the preferred values that is proposed.
func firstOf(preferred ...string) func([]string) string {
	return func(values []string) string {
		for _, v := range preferred {
			if slices.Contains(values, v) {
				return v
			}
		}
		return values[0]
	}
}

// firstBesides chooses a value that a file names over the default, because a missing line is the likelier mistake.
func firstBesides(usual string) func([]string) string {
	return func(values []string) string {
		for _, v := range values {
			if v != usual {
				return v
			}
		}
		return usual
	}
}

// sameOrEmpty chooses the empty list unless all values are the same.
func sameOrEmpty(values []string) string {
	if slices.ContainsFunc(values, func(v string) bool { return v != values[0] }) {
		return ""
	}
	return values[0]
}

// commonUsers chooses the principals that every value names.
func commonUsers(values []string) string {
	common := SplitUsers(values[0])
	for _, v := range values[1:] {
		named := SplitUsers(v)
		common = slices.DeleteFunc(common, func(p string) bool { return !slices.Contains(named, p) })
	}
	return strings.Join(common, ";")
}
