package switchstatus

import (
	"fmt"
	"maps"
	"slices"
)

// RefusedReloads holds, by node, why its last reload has not taken effect. An empty reason means that it has.
type RefusedReloads map[int32]string

// Lines gives each reason once, with the nodes that share it. It is empty if no node has one.
func (r RefusedReloads) Lines() (lines []string) {
	var reasons []string
	nodes := map[string][]int32{}
	for _, id := range slices.Sorted(maps.Keys(r)) {
		why := r[id]
		if why == "" {
			continue
		}
		if nodes[why] == nil {
			reasons = append(reasons, why)
		}
		nodes[why] = append(nodes[why], id)
	}
	for _, why := range reasons {
		lines = append(lines, fmt.Sprintf("%s refused the last reload; correct this, and reload again: %s", Nodes(nodes[why]), why))
	}
	return lines
}
