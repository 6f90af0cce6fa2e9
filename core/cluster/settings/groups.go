package settings

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/core/parse"
)

// Groups lists every setting of a group. One that inherits takes the broker's value unless the group has its own, which
// must lie within the broker's bounds; see GroupBounds.
var Groups = append([]Setting{
	ofGroup("consumer.session.timeout.ms"),
	ofGroup("consumer.heartbeat.interval.ms"),
	ofGroup("share.session.timeout.ms"),
	ofGroup("share.heartbeat.interval.ms"),
	ofGroup("share.record.lock.duration.ms"),
	ofGroup("share.delivery.count.limit"),
	ofGroup("share.partition.max.record.locks"),
	{
		Name: "share.auto.offset.reset", Type: String, Default: "latest", valid: offsetReset{}, Dynamic: true,
		Doc: "Where a share group begins in a partition that it has not read before.",
	},
	{
		Name: "share.isolation.level", Type: String, Default: "read_uncommitted", valid: words{"read_committed", "read_uncommitted"}, Dynamic: true, folded: true,
		Doc: "With read_committed, a share group waits for open transactions and skips aborted ones.",
	},
	{
		Name: "share.renew.acknowledge.enable", Type: Boolean, Default: "true", Dynamic: true,
		Doc: "Whether the members of a share group may renew their locks.",
	},
	{
		Name: DeadLetterTopic, Type: String, valid: unreserved{}, Dynamic: true,
		Doc: "Topic that gets a dead letter for each record that a share group rejects, or that reaches the delivery limit.",
	},
	{
		Name: DeadLetterCopy, Type: Boolean, Default: "false", Dynamic: true,
		Doc: "Whether a dead letter has the key and value of its record. Otherwise it only says where the record is.",
	},
}, ignoredByGroups...)

var groupIndex = index(Groups)

// Group returns the group setting with that name.
func Group(name string) (Setting, bool) { return byName(groupIndex, Groups, name) }

// GroupBounds returns the broker settings that bound a group setting that inherits.
func GroupBounds(name string) (low, high string) {
	kind, rest, _ := strings.Cut(name, ".")
	return "group." + kind + ".min." + rest, "group." + kind + ".max." + rest
}

// GroupSteps divides a group's settings into the smallest steps that are valid by themselves, so that a cluster that refuses
// one step can take the others. A session timeout and its heartbeat interval constrain each other, and stay together.
func GroupSteps[V any](values map[string]V) (steps [][]string) {
	for _, name := range slices.Sorted(maps.Keys(values)) {
		kind, rest, _ := strings.Cut(name, ".")
		beat := slices.IndexFunc(steps, func(step []string) bool { return step[0] == kind+".heartbeat.interval.ms" })
		if rest == "session.timeout.ms" && beat >= 0 {
			steps[beat] = append(steps[beat], name)
		} else {
			steps = append(steps, []string{name})
		}
	}
	return steps
}

// ofGroup returns the group setting that overrides a broker setting.
func ofGroup(name string) Setting {
	s, ok := Broker("group." + name)
	if !ok {
		panic("settings: brokers have no group." + name)
	}
	s.Name, s.Dynamic, s.Inherits = name, true, []Synonym{{Name: s.Name}}
	return s
}

// lowest and highest return the broker settings that bound what a group may set.
func lowest(name, value string) Setting {
	low, _ := GroupBounds(name)
	return Setting{Name: low, Type: Int, Default: value, valid: atLeast(1), Doc: "Lowest " + name + " that a group may set."}
}

func highest(name, value string) Setting {
	_, high := GroupBounds(name)
	return Setting{Name: high, Type: Int, Default: value, valid: atLeast(1), Doc: "Highest " + name + " that a group may set."}
}

// offsetReset accepts the values that ParseOffsetReset reads.
type offsetReset struct{}

func (offsetReset) check(value string) error {
	_, _, err := ParseOffsetReset(value)
	return err
}

func (offsetReset) String() string { return "latest, earliest, or by_duration:PnDTnHnMnS" }

// ParseOffsetReset reads share.auto.offset.reset, in any case. Without earliest, age is how far back from the end a group
// begins.
func ParseOffsetReset(value string) (earliest bool, age time.Duration, err error) {
	if value = strings.ToLower(value); value == "earliest" || value == "latest" {
		return value == "earliest", 0, nil
	}
	iso, ok := strings.CutPrefix(value, "by_duration:")
	if !ok || !parse.IsISODuration(iso) {
		return false, 0, errors.New("use latest, earliest, or by_duration: with an ISO 8601 duration, such as by_duration:PT12H")
	}
	if age, err = parse.Duration(iso); errors.Is(err, parse.ErrTooLarge) {
		return true, 0, nil
	}
	return false, age, err
}
