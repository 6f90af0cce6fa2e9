package records

import (
	"bytes"
	"encoding/json"
	"math/big"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/core/parse"
)

// comparison tests the fields at one path, as in customer.name = Ada.
type comparison struct {
	path     []string
	operator string // empty if the field only has to exist
	text     string
	quoted   bool       // in JSON's quotes, so it equals only strings
	number   *big.Float // nil unless text is a number
	time     *time.Time // nil unless text is a time
	// local is set if that time names no zone. It is then the reading of a clock in the zone of now, held as if in UTC.
	local    bool
	now      time.Time
	contains finder
	// refuse reports a field that the operand cannot be compared with.
	refuse func(why string)
}

func (c *comparison) orders() bool { return strings.ContainsAny(c.operator, "<>") }

// with returns the comparison with another operator and operand.
func (c *comparison) with(operator, text string) *comparison {
	next := &comparison{path: c.path, operator: operator, text: text, now: c.now, quoted: c.quoted, contains: ignoringCase([]byte(text)), refuse: c.refuse}
	number := parseNumber([]byte(text))
	if !c.quoted {
		next.number = number
	}
	// No record equals a time such as now, so that stays a word.
	at, err := parse.Time(text, c.now.UTC())
	if err == nil && number == nil && (next.orders() || beginsWithYear([]byte(text))) {
		next.time, next.local = &at, lacksZone([]byte(text))
	}
	return next
}

func present() time.Time { return time.Now().UTC() } //nolint:forbidigo // a date

// lacksZone reports whether a valid time is a date, with or without a time of day, that names no zone.
func lacksZone(text []byte) bool {
	return beginsWithYear(text) && !bytes.ContainsAny(text[min(len(text), len(time.DateOnly)):], "Zz+-Uu")
}

// instant returns the moment that the operand stands for.
func (c *comparison) instant() time.Time {
	t := *c.time
	if !c.local {
		return t
	}
	return time.Date(t.Year(), t.Month(), t.Day(), t.Hour(), t.Minute(), t.Second(), t.Nanosecond(), c.now.Location())
}

func (c *comparison) find(d document) (field, bool) {
	for f := range d.at(c.path, c.operator != "") {
		if c.operator == "" || c.holds(d.value(f)) {
			return f, true
		}
	}
	return field{}, false
}

func (c *comparison) holds(value []byte) bool {
	isString := value[0] == '"'
	if isString {
		value = unquote(value)
	}
	switch c.operator {
	case "~":
		at, _ := c.contains(value)
		return at >= 0
	case "=", "!=":
		return c.equals(value, isString) == (c.operator == "=")
	}
	switch order, ordered := c.compare(value, isString); {
	case !ordered:
		return false
	case order == 0:
		return strings.HasSuffix(c.operator, "=")
	default:
		return (order < 0) == (c.operator[0] == '<')
	}
}

const (
	needsNumber = "the field holds a number; write one without quotes, separators or a unit, as in total > 1000.5"
	needsTime   = "the field holds a time; write one as in at > 2026-01-31 09:00, at > -2h or at > @1769850000"
	holdsNoTime = "the field holds neither an ISO 8601 time nor a Unix time; write the value as the record has it, as in day > 20484"
)

func (c *comparison) equals(value []byte, isString bool) bool {
	switch {
	case string(value) == c.text:
		return isString || !c.quoted
	case c.time != nil:
		at, ok := c.timeIn(value, isString)
		return ok && c.toDay(at).Equal(*c.time)
	case isString: // "007" is another id than 7
		if beginsWithYear(value) && (patterns().otherDate.MatchString(c.text) || patterns().clock.MatchString(c.text)) {
			c.refuseIfTime(value)
		}
		return c.spans(value)
	case c.quoted, value[0] == '{':
		return false
	}
	n := parseNumber(value)
	if n != nil && c.number == nil && patterns().otherNumber.MatchString(c.text) {
		c.refuse(needsNumber)
	}
	if n != nil && c.number == nil && patterns().otherDate.MatchString(c.text) {
		c.refuse(needsTime)
	}
	return n != nil && c.number != nil && n.Cmp(c.number) == 0 || strings.EqualFold(string(value), c.text) // True, NULL
}

// spans reports whether the operand is the year or the month of the time in a field.
func (c *comparison) spans(value []byte) bool {
	if c.text == "" || !beginsWithYear(value) || !bytes.HasPrefix(value, []byte(c.text)) || !patterns().partOfTime.MatchString(c.text) {
		return false
	}
	_, isTime := isoTime(value)
	return isTime
}

// toDay drops the time of day if the operand is only a date.
func (c *comparison) toDay(at time.Time) time.Time {
	if len(c.text) == len(time.DateOnly) && beginsWithYear([]byte(c.text)) {
		return at.Truncate(24 * time.Hour)
	}
	return at
}

// compare returns the order of a field and the operand, if they have one.
func (c *comparison) compare(value []byte, isString bool) (order int, ordered bool) {
	asText := bytes.Compare(value, []byte(c.text))
	if c.time != nil {
		if at, ok := c.timeIn(value, isString); ok {
			if c.operator == "<=" {
				at = c.toDay(at)
			}
			return at.Compare(*c.time), true
		}
		return asText, beginsWithYear(value) && beginsWithYear([]byte(c.text)) // such as a month
	}
	switch n := parseNumber(value); {
	case n != nil && c.number != nil: // also a string of digits
		return n.Cmp(c.number), true
	case n != nil && !isString && patterns().otherDate.MatchString(c.text):
		c.refuse(needsTime)
	case n != nil && (!isString || !c.quoted && patterns().otherNumber.MatchString(c.text)):
		c.refuse(needsNumber)
	case c.operator == "<=" && c.spans(value):
		return 0, true
	case patterns().clock.MatchString(c.text) && patterns().clock.Match(value):
		return strings.Compare(padHour(string(value)), padHour(c.text)), true
	case beginsWithYear(value) && patterns().partOfTime.MatchString(c.text):
		return asText, true
	default:
		c.refuseIfTime(value)
	}
	return asText, isString && c.number == nil
}

func padHour(clock string) string {
	if clock[1] == ':' {
		return "0" + clock
	}
	return clock
}

func (c *comparison) refuseIfTime(value []byte) {
	if _, ok := isoTime(value); ok {
		c.refuse(needsTime)
	}
}

// timeIn returns the time in a field, in the form of c.time. If both lack a zone, they are compared as they are written.
func (c *comparison) timeIn(value []byte, isString bool) (time.Time, bool) {
	at, ok := c.readTime(value, isString)
	if !ok || !c.local || lacksZone(value) {
		return at, ok
	}
	_, east := at.In(c.now.Location()).Zone()
	return at.Add(time.Duration(east) * time.Second), true
}

// readTime reads a field as an ISO 8601 time or a Unix time.
func (c *comparison) readTime(value []byte, isString bool) (time.Time, bool) {
	const minUnixTime = 1e8 // a smaller number may count days, as Connect's dates do, or spell one, as in 20260131
	n := parseNumber(value)
	if n == nil {
		if c.orders() && !beginsWithYear(value) && patterns().otherDate.Match(value) {
			c.refuse(holdsNoTime)
		}
		return isoTime(value)
	}
	whole, _ := n.Int64()
	if whole >= minUnixTime {
		at, err := parse.Time("@"+strconv.FormatInt(whole, 10), time.Time{})
		if at.Unix() == whole {
			fraction, _ := n.Sub(n, new(big.Float).SetInt64(whole)).Float64()
			at = at.Add(time.Duration(fraction * float64(time.Second)).Round(time.Microsecond))
		}
		return at, err == nil
	}
	if whole > 0 && (!isString || c.orders()) {
		c.refuse(holdsNoTime)
	}
	return time.Unix(0, 0), whole == 0
}

const digits = "0123456789"

func beginsWithYear(b []byte) bool {
	return len(b) > 4 && b[4] == '-' && len(bytes.Trim(b[:4], digits)) == 0
}

func isoTime(value []byte) (at time.Time, ok bool) {
	const maxBytes = 80
	if !beginsWithYear(value) || len(value) > maxBytes {
		return at, false
	}
	value, _, _ = bytes.Cut(value, []byte("[")) // Java appends the name of the zone
	err := at.UnmarshalText(value)              // the usual form, much faster
	if err != nil {
		at, err = parse.Time(string(value), time.Time{})
	}
	return at, err == nil
}

// parseNumber reads a JSON number precisely enough to tell 64-bit ids apart, or returns nil.
func parseNumber(b []byte) *big.Float {
	const maxDigits, bits = 100, 400
	if len(b) == 0 || len(b) > maxDigits || b[0] != '-' && (b[0] < '0' || b[0] > '9') || !json.Valid(b) {
		return nil
	}
	if at := bytes.IndexAny(b, "eE"); at >= 0 && len(b)-at > len("e-308") {
		return nil
	}
	n, _, err := big.ParseFloat(string(b), 10, bits, big.ToNearestEven)
	if err != nil {
		return nil
	}
	return n
}
