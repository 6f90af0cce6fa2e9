package parse

import (
	"fmt"
	"math/big"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

var (
	// quantity matches the beginning of a duration or a size.
	quantity = regexp.MustCompile(`(?i)^[-+]?(\.|pt?)?\d`)
	// withoutUnit matches the numbers of Kafka and of YAML.
	withoutUnit = regexp.MustCompile(`^[-+]?(0[xob]\w+|[\d_.]+([eE][-+]?\d+)?)$`)
)

// Setting converts a value such as "7 days" or 1.5GiB into the plain number that a setting takes. The setting's name says
// in which unit, as in retention.ms or segment.bytes. Other values are left for the setting's own check.
func Setting(name, text string) (string, error) {
	read, value := readerOf(name), normalize(text)
	switch {
	case read == nil || !quantity.MatchString(value):
		return text, nil
	case withoutUnit.MatchString(value):
		return value, nil
	case value[0] == '-': // it would mean "no limit"
		return "", fmt.Errorf("%q is negative; only a number without a unit can be, such as -1", value)
	}
	if err := CheckDot(value); err != nil {
		return "", err
	}
	if LimitsData(name) && isDuration(name) {
		if err := CheckMinutes(value); err != nil {
			return "", err
		}
	}
	n, err := read(value)
	return strconv.FormatInt(n, 10), err
}

// limitsData matches the settings that say how long or how much is kept of records, tombstones, offsets and producers.
var limitsData = regexp.MustCompile(`(^|\.)(retention|compaction\.lag|id\.expiration|delete\.delay)\.(ms|minutes|hours|bytes)$`)

// LimitsData reports whether a setting deletes data if its value is read as less than was meant.
func LimitsData(name string) bool { return limitsData.MatchString(name) }

func ending(name string) string { return name[strings.LastIndex(name, ".")+1:] }

func isDuration(name string) bool {
	return slices.Contains([]string{"ms", "seconds", "minutes", "hours"}, ending(name))
}

// readerOf returns nil for a setting that is neither a duration nor a size.
func readerOf(name string) func(string) (int64, error) {
	switch {
	case isDuration(name):
		return func(text string) (int64, error) { return durationIn(ending(name), text) }
	case strings.HasSuffix(name, ".bytes.per.second"), strings.HasSuffix(name, ".throttled.rate"):
		return Rate
	case strings.Contains(name, "bytes"), strings.HasSuffix(name, ".buffer.size"):
		return Size
	}
	return nil
}

func durationIn(unitName, text string) (int64, error) {
	n, err := nanoseconds(text)
	if err != nil {
		return 0, err
	}
	unit := durationUnit(unitName)
	n.Quo(n, big.NewRat(int64(unit), 1))
	if !n.IsInt() && unit > time.Millisecond {
		return 0, fmt.Errorf("%q is not a whole number of %s", text, unitName)
	}
	return rounded(text, n, "millisecond")
}
