package settings

import (
	"errors"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// Groups lists every setting of a group. One that inherits takes the broker's value unless the group has its own, which
// must lie within the broker's bounds; see GroupBounds.
var Groups = []Setting{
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
}

var groupIndex = index(Groups)

// Group returns the group setting with that name.
func Group(name string) (Setting, bool) { return byName(groupIndex, Groups, name) }

// GroupBounds returns the broker settings that bound a group setting that inherits.
func GroupBounds(name string) (low, high string) {
	kind, rest, _ := strings.Cut(name, ".")
	return "group." + kind + ".min." + rest, "group." + kind + ".max." + rest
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

var isoDuration = regexp.MustCompile(`^by_duration:p(?:(\d+)d)?(?:t(?:(\d+)h)?(?:(\d+)m)?(?:(\d+(?:\.\d*)?)s)?)?$`)

// ParseOffsetReset reads share.auto.offset.reset, in any case. Without earliest, age is how far back from the end a group
// begins.
func ParseOffsetReset(value string) (earliest bool, age time.Duration, err error) {
	if value = strings.ToLower(value); value == "earliest" || value == "latest" {
		return value == "earliest", 0, nil
	}
	parts := isoDuration.FindStringSubmatch(value)
	if parts == nil || strings.HasSuffix(value, "p") || strings.HasSuffix(value, "t") {
		return false, 0, errors.New("use latest, earliest, or by_duration: with an ISO 8601 duration, such as by_duration:PT12H")
	}
	seconds := 0.0
	for i, unit := range []float64{86400, 3600, 60, 1} {
		n, _ := strconv.ParseFloat(parts[i+1], 64) // 0 for a part that is missing
		seconds += n * unit
	}
	if seconds >= math.MaxInt64/float64(time.Second) {
		return true, 0, nil
	}
	return false, time.Duration(seconds * float64(time.Second)), nil
}
