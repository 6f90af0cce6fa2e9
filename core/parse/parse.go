// Package parse reads what people type: times, durations, sizes, addresses, paths, and text and YAML files. Flags, the
// environment, profiles, the config file and the console all use it, so a value means the same everywhere. test/arch
// forbids other parsers.
//
// It does not guess: a value with two plausible readings is refused with an *AmbiguousError. Errors quote the value, and
// the caller adds where it came from. Values in Kafka's protocol follow Kafka's syntax instead; see package settings.
package parse

import (
	"errors"
	"fmt"
	"strings"
	"unicode"
)

// Reading is one of the things that a value may mean.
type Reading struct {
	Meaning  string
	Spelling string // what to write to get this reading
}

// AmbiguousError is returned for a value that has two readings.
type AmbiguousError struct {
	Text       string
	One, Other Reading
}

func (e *AmbiguousError) Error() string {
	return fmt.Sprintf("%q is ambiguous: for %s, write %s; for %s, write %s", e.Text, e.One.Meaning, e.One.Spelling, e.Other.Meaning, e.Other.Spelling)
}

// IsAmbiguous reports whether err is an *AmbiguousError.
func IsAmbiguous(err error) bool {
	_, ok := errors.AsType[*AmbiguousError](err)
	return ok
}

// Clean removes what copying leaves around a value: blanks, invisible characters, and a pair of quotes that no shell
// has removed.
func Clean(text string) string {
	text = strings.TrimFunc(text, isBlank)
	for _, pair := range [][2]string{{`"`, `"`}, {"'", "'"}, {"“", "”"}, {"‘", "’"}} {
		rest, opened := strings.CutPrefix(text, pair[0])
		if inner, closed := strings.CutSuffix(rest, pair[1]); opened && closed && !strings.Contains(inner, pair[1]) {
			return strings.TrimFunc(inner, isBlank)
		}
	}
	return text
}

func isBlank(r rune) bool { return unicode.IsSpace(r) || r == '\ufeff' || r == '\u200b' }

// normalize is like Clean, but also replaces typeset blanks and minus signs within the value.
func normalize(text string) string {
	text = strings.Join(strings.FieldsFunc(Clean(text), isBlank), " ")
	return strings.NewReplacer("−", "-", "–", "-").Replace(text)
}
