package health

import (
	"maps"
	"slices"
)

// retentionRule only warns, for the same reason as authorizationRule.
const retentionRule = "same-retention"

// sameRetention names the brokers that delete at different times. Followers adopt their leader's log start, so the broker
// that deletes first decides for all replicas.
func sameRetention(f Facts) []string {
	millis, bytes, policy := map[int64][]int32{}, map[int64][]int32{}, map[[2]bool][]int32{}
	reporting := slices.Sorted(maps.Keys(f.Evidence.Views))
	for _, id := range reporting {
		r := f.Evidence.Views[id].Retention
		p := [2]bool{r.Deletes, r.Compacts}
		millis[r.Millis], bytes[r.Bytes], policy[p] = append(millis[r.Millis], id), append(bytes[r.Bytes], id), append(policy[p], id)
	}
	return slices.Concat(differing("log.retention.ms (or .minutes, .hours)", millis), differing("log.retention.bytes", bytes), differing("log.cleanup.policy", policy))
}
