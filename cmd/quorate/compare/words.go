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

// tooVague stands in the place of a difference that is of no use.
const tooVague = "not measured well enough"

// amount formats a difference with its sign, and without its unit.
func (m Measure) amount(v float64) string {
	if m.absolute && math.Abs(v) < 1 && m.Unit == "s" {
		return strings.Replace(fmt.Sprintf("%+.3f", v), "-0.000", "+0.000", 1)
	}
	if m.absolute {
		return signed(v)
	}
	percent := 100 * math.Expm1(v)
	if math.Abs(percent) < 1 {
		return fmt.Sprintf("%+.1f", percent)
	}
	return fmt.Sprintf("%+.0f", percent)
}

func signed(v float64) string {
	if v < 0 {
		return "-" + number(-v)
	}
	return "+" + number(v)
}

// shift formats a difference with its unit, as in "+15 %" or "-0.250 s".
func (m Measure) shift(v float64) string {
	if m.absolute {
		return strings.TrimSpace(m.amount(v) + " " + m.Unit)
	}
	return m.amount(v) + " %"
}

// interval formats the interval of a difference that has one, with at least one end.
func (m Measure) interval(d Difference) string {
	switch {
	case d.unknownSecond:
		return fmt.Sprintf("(%s or more)", m.amount(d.Low))
	case d.unknownFirst:
		return fmt.Sprintf("(%s or less)", m.amount(d.High))
	default:
		return fmt.Sprintf("(%s to %s)", m.amount(d.Low), m.amount(d.High))
	}
}

func (m Measure) direction(d Difference) string {
	if m.favours(d) {
		return "better"
	}
	return "worse"
}
