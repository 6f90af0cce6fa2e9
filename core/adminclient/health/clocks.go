package health

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient/diagnosis"
	"github.com/quorate/quorate/core/clustertime"
)

// clockRule only warns, because a wrong clock expires nothing as long as a majority is right.
const clockRule = "clocks-agree"

// clocksAgree names the brokers whose clocks are wrong, and those that cannot tell what has expired.
func clocksAgree(f Facts) (problems []string) {
	views := f.Evidence.Views
	reporting := slices.DeleteFunc(slices.Sorted(maps.Keys(views)), func(id int32) bool { return views[id].Clock.IsZero() })
	problems = slices.Concat(wrongClocks(views, reporting), sharedError(f, reporting), futureTimestamps(f))
	isUnheard := func(b kmsg.DescribeClusterResponseBroker) bool { return b.IsFenced || views[b.NodeID].Clock.IsZero() }
	if !slices.ContainsFunc(f.Brokers, isUnheard) { // every broker learns the time with its next heartbeat
		return problems
	}
	for _, b := range f.Brokers {
		if views[b.NodeID].LacksTime && !b.IsFenced {
			problems = append(problems, fmt.Sprintf("broker %d deletes nothing by age until the controller has heard the clocks of most brokers: "+
				"start those that are down, and upgrade those that run an earlier release; if they are gone, add new nodes, or else lower each topic's replicas "+
				"with quorate topic alter --replicas, and then run quorate broker drain and quorate broker unregister for them; see docs/operations/repair.md", b.NodeID))
		}
	}
	return problems
}

// wrongClocks compares the brokers' clocks with their median. They were read within viewPatience of each other.
func wrongClocks(views map[int32]diagnosis.View, brokers []int32) (problems []string) {
	if len(brokers) == 0 {
		return nil
	}
	lead := func(a, b int32) time.Duration { return views[a].Clock.Sub(views[b].Clock) }
	byClock := slices.SortedStableFunc(slices.Values(brokers), func(a, b int32) int { return views[a].Clock.Compare(views[b].Clock) })
	middle := len(byClock) / 2
	slow, fast := byClock[(len(byClock)-1)/2], byClock[middle]
	if lead(fast, slow) > clustertime.Tolerance { // an even number is split in half
		return []string{fmt.Sprintf("the clocks of brokers %s are %s ahead of those of brokers %s, and neither are a majority: correct the wrong ones",
			ids(slices.Sorted(slices.Values(byClock[middle:]))), skewText(lead(fast, slow)), ids(slices.Sorted(slices.Values(byClock[:middle]))))}
	}
	for _, id := range brokers {
		switch {
		case lead(id, fast) > clustertime.Tolerance:
			problems = append(problems, fmt.Sprintf("the clock of broker %d is %s ahead of the cluster's: correct it", id, skewText(lead(id, fast))))
		case lead(slow, id) > clustertime.Tolerance:
			problems = append(problems, fmt.Sprintf("the clock of broker %d is %s behind the cluster's: correct it", id, skewText(lead(slow, id))))
		}
	}
	return problems
}

const (
	// askerTolerance is wider than clustertime.Tolerance, because nothing in the cluster depends on the asker's clock.
	askerTolerance = time.Minute
	// earliestYear is later than the date of a clock that has never been set.
	earliestYear = 2000
)

// sharedError reports an error that most brokers' clocks have in common, as on a single node or one virtual machine.
func sharedError(f Facts, brokers []int32) []string {
	if len(brokers) == 0 {
		return nil
	}
	var clocks []time.Time
	for _, id := range brokers {
		clocks = append(clocks, f.Evidence.Views[id].Clock)
	}
	slices.SortFunc(clocks, time.Time.Compare)
	slow, fast := clocks[(len(clocks)-1)/2], clocks[len(clocks)/2]
	const behind = "producers with the right time may get INVALID_TIMESTAMP"
	switch {
	case fast.Year() < earliestYear:
		return []string{fmt.Sprintf("the cluster's clocks show %s: set them; %s", fast.UTC().Format(time.DateOnly), behind)}
	case f.Began.IsZero():
	case f.Began.Sub(fast) > askerTolerance:
		return []string{fmt.Sprintf("the cluster's clocks are %s behind this machine's: correct whichever is wrong; %s", skewText(f.Began.Sub(fast)), behind)}
	case slow.Sub(f.Ended) > askerTolerance:
		return []string{fmt.Sprintf("the cluster's clocks are %s ahead of this machine's: correct whichever is wrong; records may expire early", skewText(slow.Sub(f.Ended)))}
	}
	return nil
}

func skewText(d time.Duration) string {
	const day = 24 * time.Hour
	if d >= 2*day {
		return fmt.Sprintf("%d days", d.Round(day)/day)
	}
	return d.Round(time.Second).String()
}
