package parse

import (
	"fmt"
	"math/big"
	"regexp"
	"slices"
	"strings"
	"time"
)

const (
	day       = 24 * time.Hour
	aDuration = "a duration (examples: 500ms, 1s)"
	maxTerms  = 16 // pairs of a number and a unit in one duration
)

var (
	bareNumber   = regexp.MustCompile(`^[-+]?` + number + `$`)
	durationTerm = regexp.MustCompile(`^ ?` + number + ` ?([a-zA-Zµμ]+)`)
	isoDuration  = regexp.MustCompile(`(?i)^p(?:(\d+)d)?(?:t(?:(\d+)h)?(?:(\d+)m)?(?:(\d+(?:\.\d*)?)s)?)?$`)
)

// Duration reads a duration such as 500ms, 1h30m, "7 days", -2w or PT12H. Only 0 needs no unit. A day has 24 hours.
func Duration(text string) (time.Duration, error) {
	text = normalize(text)
	exact, err := nanoseconds(text)
	if err != nil {
		return 0, err
	}
	n, err := rounded(text, exact, "nanosecond")
	return time.Duration(n), err
}

// IsISODuration reports whether text has the form PnDTnHnMnS, in which Kafka takes durations.
func IsISODuration(text string) bool {
	return isoDuration.MatchString(text) && strings.TrimRight(text, "pPtT") == text
}

func nanoseconds(text string) (*big.Rat, error) {
	if m := bareNumber.FindStringSubmatch(text); m != nil {
		if n := times(m[1], 1); n.Sign() == 0 {
			return n, nil
		}
		return nil, &AmbiguousError{text, Reading{"seconds", text + "s"}, Reading{"milliseconds", text + "ms"}}
	}
	rest, negative := strings.CutPrefix(text, "-")
	if !negative {
		rest = strings.TrimPrefix(rest, "+")
	}
	if IsISODuration(rest) {
		rest = strings.Replace(strings.ToLower(rest[1:]), "t", "", 1)
	}
	sum, err := sumOfTerms(text, rest)
	if err == nil && negative {
		sum.Neg(sum)
	}
	return sum, err
}

// sumOfTerms adds up the terms of rest, which is text without its sign.
func sumOfTerms(text, rest string) (*big.Rat, error) {
	sum := new(big.Rat)
	for i := range maxTerms {
		m := durationTerm.FindStringSubmatch(rest)
		if m == nil {
			break
		}
		term, digits, name := m[0], m[1], m[2]
		rest = rest[len(term):]
		// Many tools read M as months. That cannot be meant after another unit, or before seconds.
		if name == "M" && i == 0 && !beginsWithSeconds(rest) {
			return nil, minutesOrMonths(text, "", digits, rest)
		}
		if slices.Contains([]string{"mo", "mon", "month", "y", "yr", "year"}, strings.TrimSuffix(strings.ToLower(name), "s")) {
			return nil, fmt.Errorf("%q has no fixed length: write months and years in days, such as 30d or 365d", text)
		}
		unit := durationUnit(name)
		if unit == 0 {
			break
		}
		sum.Add(sum, times(digits, int64(unit)))
		if rest == "" {
			return sum, nil
		}
	}
	return nil, invalid(text, aDuration)
}

// CheckMinutes refuses a duration such as 6m, for callers that delete data when it has passed. Other tools read months
// there. After hours, before seconds and in the ISO form, an m can only mean minutes.
func CheckMinutes(text string) error {
	text = normalize(text)
	var previous time.Duration
	for rest := strings.TrimLeft(text, "+-"); ; {
		m := durationTerm.FindStringSubmatch(rest)
		if m == nil {
			return nil
		}
		before := strings.TrimSuffix(text, strings.TrimPrefix(rest, " "))
		digits, name := m[1], m[2]
		rest = rest[len(m[0]):]
		if strings.EqualFold(name, "m") && previous != time.Hour && !beginsWithSeconds(rest) {
			return minutesOrMonths(text, before, digits, rest)
		}
		previous = durationUnit(name)
	}
}

// minutesOrMonths returns both readings of the term that text has between before and after.
func minutesOrMonths(text, before, digits, after string) error {
	if before == "" && strings.HasPrefix(text, "-") {
		before = "-"
	}
	return &AmbiguousError{
		text,
		Reading{digits + " minutes", before + digits + "min" + after},
		Reading{digits + " months", before + times(digits, 30).FloatString(0) + "d" + after},
	}
}

func beginsWithSeconds(text string) bool {
	m := durationTerm.FindStringSubmatch(text)
	return m != nil && durationUnit(m[2]) == time.Second
}

// durationUnit returns 0 for an unknown name.
func durationUnit(name string) time.Duration {
	switch strings.ToLower(name) {
	case "ns":
		return time.Nanosecond
	case "us", "µs", "μs":
		return time.Microsecond
	case "ms", "msec", "millisecond", "milliseconds":
		return time.Millisecond
	case "s", "sec", "secs", "second", "seconds":
		return time.Second
	case "m", "min", "mins", "minute", "minutes":
		return time.Minute
	case "h", "hr", "hrs", "hour", "hours":
		return time.Hour
	case "d", "day", "days":
		return day
	case "w", "week", "weeks":
		return 7 * day
	}
	return 0
}
