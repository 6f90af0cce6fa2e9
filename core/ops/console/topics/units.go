package topics

import (
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/core/ops/console/frame"
)

const day = 86_400_000 // ms

// units returns the units that a person may type after a number, by the ending of the setting's name.
func units() map[string]map[string]float64 {
	return map[string]map[string]float64{
		".ms": {
			"ms": 1, "s": 1000, "sec": 1000, "second": 1000, "m": 60_000, "min": 60_000, "minute": 60_000,
			"h": 3_600_000, "hour": 3_600_000, "d": day, "day": day, "w": 7 * day, "week": 7 * day,
		},
		".bytes": {"b": 1, "byte": 1, "kb": 1e3, "mb": 1e6, "gb": 1e9, "tb": 1e12, "kib": 1 << 10, "mib": 1 << 20, "gib": 1 << 30, "tib": 1 << 40},
	}
}

func ending(key string) string { return key[max(0, strings.LastIndex(key, ".")):] }

// plainValue converts a value such as "7 days" or "1.5 GiB" into the number that a setting takes. It leaves any other
// value to the broker.
func plainValue(key, value string) string {
	lower := strings.ToLower(value)
	digits := strings.TrimRight(lower, "abcdefghijklmnopqrstuvwxyz")
	unit, known := lower[len(digits):], units()[ending(key)]
	factor, ok := known[unit]
	if !ok {
		factor, ok = known[strings.TrimSuffix(unit, "s")]
	}
	n, err := strconv.ParseFloat(strings.TrimSpace(digits), 64)
	if !ok || err != nil || !(n >= 0 && n*factor < math.MaxInt64) {
		return value
	}
	return strconv.FormatInt(int64(math.Round(n*factor)), 10)
}

// inWords explains a setting's value: "7 d" for 604800000. It returns "" if there is nothing to explain.
func inWords(key, value string) string {
	n, err := strconv.ParseInt(value, 10, 64)
	switch {
	case err != nil:
	case n == math.MaxInt64, n == -1 && strings.HasPrefix(key, "retention."):
		return "no limit"
	case ending(key) == ".ms" && n >= 1000 && n < math.MaxInt64/int64(time.Millisecond):
		return frame.FormatDuration(time.Duration(n) * time.Millisecond)
	case ending(key) == ".bytes" && n >= 1024:
		return frame.FormatBytes(n)
	}
	return ""
}
