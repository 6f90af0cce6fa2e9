// Package humanize formats counts, sizes and lists for messages and tables, and holds the advice that both brokers and commands give.
package humanize

import (
	"fmt"
	"strings"
)

// Plural formats a count with its noun: "1 record", "2 records".
func Plural[N int | int16 | int32 | int64](n N, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// Was formats a count with its verb: "1 record was", "2 records were".
func Was(n int64, noun string) string {
	if n == 1 {
		return Plural(n, noun) + " was"
	}
	return Plural(n, noun) + " were"
}

// IsOrAre returns the verb for a subject of n things.
func IsOrAre(n int) string {
	if n == 1 {
		return "is"
	}
	return "are"
}

// IDs formats broker ids for display: 1,2,3.
func IDs(list []int32) string {
	return strings.Trim(strings.ReplaceAll(fmt.Sprint(list), " ", ","), "[]")
}
