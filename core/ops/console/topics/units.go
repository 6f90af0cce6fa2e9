package topics

import (
	"strconv"
	"strings"

	"github.com/quorate/quorate/core/parse"
)

func ending(key string) string { return key[max(0, strings.LastIndex(key, ".")):] }

// checkRetention refuses a number such as 7 or 86400 in the field "Retention", whose label names no unit. Whole minutes,
// and anything from a day on, are clearly milliseconds.
func checkRetention(text string) error {
	const minute, day = 60_000, 86_400_000
	text = parse.Clean(text)
	if n, err := strconv.Atoi(text); err == nil && n > 0 && n < day && n%minute != 0 {
		longer := parse.Reading{Meaning: "days", Spelling: text + "d"}
		if n >= 1000 {
			longer = parse.Reading{Meaning: "seconds", Spelling: text + "s"}
		}
		return invalid("the retention %w", &parse.AmbiguousError{Text: text, One: longer, Other: parse.Reading{Meaning: "milliseconds", Spelling: text + "ms"}})
	}
	return nil
}
