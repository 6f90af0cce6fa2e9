package health

import (
	"fmt"
	"maps"
	"slices"

	"github.com/quorate/quorate/core/adminclient/diagnosis"
	"github.com/quorate/quorate/core/humanize"
)

// PlacementRule fails if the controller would refuse a topic with the default settings, or an internal topic. The clients
// of a coordinator whose topic cannot be created wait without an error.
const PlacementRule = "topics-creatable"

// A shortfall is a replication factor above the number of brokers that take replicas.
type shortfall struct {
	diagnosis.Factor
	brokers []int32 // that have this value
	decides bool    // no other broker's value would let the topic be created
}

func topicsCreatable(f Facts) (problems []string) {
	open, cordoned := openBrokers(f)
	why, remedy := "", "add a broker"
	if len(cordoned) > 0 {
		why, remedy = ofBrokers(cordoned, ", because a drain has cordoned %s"), fmt.Sprintf("run quorate broker drain %s --undo, add a broker", humanize.IDs(cordoned))
	}
	for _, s := range shortfalls(f) {
		verb := "may fail to be created"
		if s.decides {
			verb = "cannot be created"
		}
		problems = append(problems, fmt.Sprintf("%s %s: %s is %d on %s, but only %s can take replicas%s; %s, or lower that setting and restart those brokers one at a time",
			s.Topic, verb, s.Setting, s.Replicas, ofBrokers(s.brokers, "%s"), humanize.Plural(len(open), "broker"), why, remedy))
	}
	return problems
}

// openBrokers divides the registered brokers. Those that are fenced take replicas too.
func openBrokers(f Facts) (open, cordoned []int32) {
	var newest diagnosis.View
	for _, v := range f.Evidence.Views {
		if v.Index >= newest.Index {
			newest = v
		}
	}
	for _, b := range f.Brokers {
		if slices.Contains(newest.Placement.Cordoned, b.NodeID) {
			cordoned = append(cordoned, b.NodeID)
		} else {
			open = append(open, b.NodeID)
		}
	}
	slices.Sort(cordoned)
	return open, cordoned
}

func shortfalls(f Facts) (all []shortfall) {
	const defaultSetting = "default.replication.factor"
	open, _ := openBrokers(f)
	reporting, short := len(f.Evidence.Views), map[string]int{} // brokers, by setting
	for _, id := range slices.Sorted(maps.Keys(f.Evidence.Views)) {
		v := f.Evidence.Views[id]
		ordinary := diagnosis.Factor{Topic: "a topic with the default settings", Setting: defaultSetting, Replicas: v.Placement.Default}
		for _, factor := range append([]diagnosis.Factor{ordinary}, v.Placement.Internal...) {
			_, exists := f.Topics[factor.Topic] // the broker's metadata may be older
			if exists || factor.Replicas <= len(open) {
				continue
			}
			at := slices.IndexFunc(all, func(s shortfall) bool { return s.Factor == factor })
			if at < 0 {
				at, all = len(all), append(all, shortfall{Factor: factor})
			}
			short[factor.Setting]++
			all[at].brokers = append(all[at].brokers, id)
			all[at].decides = all[at].decides || v.Leads && factor.Setting == defaultSetting
		}
	}
	for i, s := range all {
		all[i].decides = s.decides || short[s.Setting] == reporting
	}
	return all
}
