package compare

import (
	"fmt"
	"math"
	"slices"
	"strings"
)

// value formats a measurement with three digits and its unit.
func (m Measure) value(v float64) string {
	if math.IsInf(v, 1) {
		return fmt.Sprintf("never within %g %s", m.limit, m.Unit)
	}
	unit := m.Unit
	if unit != "" && unit[0] != '/' {
		unit = " " + unit
	}
	return m.number(v) + unit
}

// number formats a measurement without its unit.
func (m Measure) number(v float64) string {
	switch {
	case math.IsInf(v, 1):
		return "never"
	case m.Topic == partial && m.Unit == "": // a count
		return fmt.Sprint(v)
	default:
		return number(v)
	}
}

// number formats a value with three digits, or more if its integer part needs them.
func number(v float64) string {
	switch {
	case v >= 100 || v == 0:
		return fmt.Sprintf("%.0f", v)
	case v >= 10:
		return fmt.Sprintf("%.1f", v)
	case v >= 1:
		return fmt.Sprintf("%.2f", v)
	default:
		return fmt.Sprintf("%.3f", v)
	}
}

// sharedTexts lists texts in the order of their first use, each with the columns that it applies to.
type sharedTexts []sharedText

type sharedText struct {
	text   string
	labels []string
}

func (s *sharedTexts) add(text, label string) {
	at := slices.IndexFunc(*s, func(t sharedText) bool { return t.text == text })
	if at < 0 {
		at, *s = len(*s), append(*s, sharedText{text: text})
	}
	(*s)[at].labels = append((*s)[at].labels, label)
}

// enumerate joins one or more words as in "a, b and c".
func enumerate(words []string) string { return join(words, "and") }

// enumerateFirst is like enumerate, but ends with "more" after three words.
func enumerateFirst(words []string) string {
	const most = 3
	if len(words) > most {
		words = append(words[:most:most], "more")
	}
	return enumerate(words)
}

// join joins one or more words with commas, and the last one with a conjunction.
func join(words []string, conjunction string) string {
	last := len(words) - 1
	if last == 0 {
		return words[0]
	}
	return strings.Join(words[:last], ", ") + " " + conjunction + " " + words[last]
}

// multiple formats a ratio with two or three digits.
func multiple(v float64) string {
	switch {
	case v >= 10:
		return fmt.Sprintf("%.0f", v)
	case v >= 0.1:
		return fmt.Sprintf("%.2f", v)
	default:
		return fmt.Sprintf("%#.2g", v)
	}
}

// atMost says how large an undecided difference could be.
func (q Ratio) atMost() string {
	if math.IsInf(q.bound(), 1) {
		return "it could be of any size"
	}
	return "it is at most " + q.amount() + " either way"
}

// amount returns the largest difference that the interval allows. It rounds a percentage up, because it follows "at most".
func (q Ratio) amount() string {
	if math.IsInf(q.bound(), 1) {
		return "any amount"
	}
	if q.bound() < 2 {
		return fmt.Sprintf("%.0f %%", math.Ceil(100*max(q.High-1, 1-q.Low)))
	}
	return "a factor of " + multiple(q.bound())
}
