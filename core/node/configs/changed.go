package configs

import (
	"maps"
	"slices"
)

// Changed returns the keys whose values differ between two configurations, sorted.
func Changed(old, fresh Config) []string {
	before, after := flatten(old).layer(), flatten(fresh).layer()
	changed := map[string]bool{}
	for _, values := range []layer{before, after} {
		for key := range values {
			if text(before[key]) != text(after[key]) {
				changed[key] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(changed))
}
