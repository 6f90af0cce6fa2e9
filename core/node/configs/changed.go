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

// onlyAtStart lists the sections that only help a node to find or found its cluster. A running node needs no change to them.
var onlyAtStart = []string{"cluster/join", "cluster/peers", "consensus/peers", "consensus/role", "consensus/incarnation", "first_user"}

// AwaitingRestart returns those of the changed keys that only a restart puts into effect. Backends need just a reload.
func AwaitingRestart(changed []string) []string {
	return slices.DeleteFunc(slices.Clone(changed), func(key string) bool {
		if key == choiceKey || definesBackend(key) {
			return true
		}
		return slices.ContainsFunc(onlyAtStart, func(section string) bool { return below(key, section) })
	})
}
