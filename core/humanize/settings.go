package humanize

import (
	"maps"
	"slices"
	"strings"
)

// Settings lists settings in the order of their names: "a=1, b=2".
func Settings(values map[string]string) string {
	var all []string
	for _, name := range slices.Sorted(maps.Keys(values)) {
		all = append(all, name+"="+values[name])
	}
	return strings.Join(all, ", ")
}
