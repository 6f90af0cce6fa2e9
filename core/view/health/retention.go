package health

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

// retentionRule only warns, for the same reason as authorizationRule.
const retentionRule = "same-retention"

// maxClockLead is far above the time that it takes to ask all brokers, and below the error of a wrong time zone.
const maxClockLead = 20 * time.Minute

// sameRetention names the brokers that delete at different times. Followers adopt their leader's log start, so the broker
// that deletes first decides for all replicas.
func sameRetention(f Facts) (problems []string) {
	millis, bytes, policy := map[int64][]int32{}, map[int64][]int32{}, map[[2]bool][]int32{}
	reporting := slices.Sorted(maps.Keys(f.Evidence.Views))
	for _, id := range reporting {
		r := f.Evidence.Views[id].Retention
		p := [2]bool{r.Deletes, r.Compacts}
		millis[r.Millis], bytes[r.Bytes], policy[p] = append(millis[r.Millis], id), append(bytes[r.Bytes], id), append(policy[p], id)
	}
	if len(reporting) == 0 {
		return nil
	}
	clock := func(id int32) time.Time { return f.Evidence.Views[id].Retention.Clock }
	byClock := func(a, b int32) int { return clock(a).Compare(clock(b)) }
	slow, fast := slices.MinFunc(reporting, byClock), slices.MaxFunc(reporting, byClock)
	if lead := clock(fast).Sub(clock(slow)); lead > maxClockLead {
		problems = append(problems, fmt.Sprintf("the clock of broker %d is %v ahead of that of broker %d, so its records expire earlier: correct the clocks", fast, lead.Round(time.Minute), slow))
	}
	return slices.Concat(problems, differing("log.retention.ms (or .minutes, .hours)", millis), differing("log.retention.bytes", bytes), differing("log.cleanup.policy", policy))
}
