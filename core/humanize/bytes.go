package humanize

import (
	"math"
	"strconv"
	"strings"
)

// Bytes formats a size: 512 B, 1.2 MiB.
func Bytes(n int64) string {
	return Scaled(float64(n), 1024, " B", " KiB", " MiB", " GiB", " TiB", " PiB", " EiB")
}

// Scaled rounds v for people, in the largest unit that it reaches. Each unit is step times the one before.
func Scaled(v, step float64, units ...string) string {
	for math.Round(v) >= step && len(units) > 1 {
		v, units = v/step, units[1:]
	}
	if v >= 100 {
		return strconv.FormatFloat(v, 'f', 0, 64) + units[0]
	}
	return strings.TrimSuffix(strconv.FormatFloat(v, 'f', 1, 64), ".0") + units[0]
}
