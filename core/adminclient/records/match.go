package records

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/quorate/quorate/core/adminclient/schemas"
)

// MaxQueryBytes bounds the text of a search.
const MaxQueryBytes = 512

// Query says which records a search finds.
type Query struct {
	Text string
	// In is "key", "value", "header", or "" for all of them. A header matches by its name, its value, or name=value.
	In string
	// Match is "" (contains the text in any case), "case" (contains it as typed), "equals", or "hex" (contains the bytes).
	// All but hex see through the escapes and the layout of JSON, and look at decoded text as well as the stored bytes.
	Match string
	// Where is a condition on a JSON field of the value, or of the key if In says so: a path such as items[0].sku, and
	// optionally one of = != < <= > >= ~ with an operand. Several are joined by and and or.
	// A record must meet both it and Text, of which one may be empty.
	Where string
	// Now is what a time such as -2h in Where counts from, and its zone is that of a time without one. The zero value
	// means the present, in UTC.
	Now time.Time
}

// Matcher applies a Query. It is not safe for concurrent use.
type Matcher struct {
	in      string
	hex     bool
	find    finder     // nil without a text
	field   *condition // nil without a condition
	scratch []byte
}

// Compile checks the query.
func (q Query) Compile() (*Matcher, error) {
	m, text := &Matcher{in: q.In, hex: q.Match == "hex"}, []byte(q.Text)
	switch {
	case q.In != "" && q.In != "key" && q.In != "value" && q.In != "header":
		return nil, fmt.Errorf("cannot search in %q, only in key, value or header", q.In)
	case max(len(text), len(q.Where)) > MaxQueryBytes:
		return nil, fmt.Errorf("the text has %d bytes; search for at most %d", max(len(text), len(q.Where)), MaxQueryBytes)
	case q.Where != "" && q.In == "header":
		return nil, errors.New("a JSON field is looked for in the key or the value, not in headers")
	case q.Match == "hex":
		var err error
		if text, err = ParseHex(q.Text); err != nil {
			return nil, err
		}
	}
	if q.Where != "" {
		c, err := parseCondition(q.Where, q.Now)
		if err != nil {
			return nil, err
		}
		m.field = c
		if q.Text == "" {
			return m, nil
		}
	}
	if len(text) == 0 {
		return nil, errors.New("there is no text to search for")
	}
	switch q.Match {
	case "":
		m.find = newTextSearch(q.Text, ignoringCase).find
	case "case":
		m.find = newTextSearch(q.Text, containing).find
	case "equals":
		m.find = newTextSearch(q.Text, equalTo).find
	case "hex":
		m.find = containing(text)
	default:
		return nil, fmt.Errorf("cannot match by %q, only by case, equals or hex", q.Match)
	}
	return m, nil
}

func containing(text []byte) finder {
	return func(b []byte) (int, int) { return bytes.Index(b, text), len(text) }
}

func equalTo(text []byte) finder {
	return func(b []byte) (int, int) {
		if bytes.Equal(b, text) {
			return 0, len(b)
		}
		return -1, 0
	}
}

// foldBytes is how much of a value is copied at a time to compare it in lower case.
const foldBytes = 64 << 10

func ignoringCase(text []byte) finder {
	if utf8.Valid(text) && utf8.RuneCount(text) < len(text) { // beyond ASCII, the cases of a letter may differ in length
		pattern := regexp.MustCompile("(?i)" + regexp.QuoteMeta(string(text)))
		return func(b []byte) (int, int) {
			if at := pattern.FindIndex(b); at != nil {
				return at[0], at[1] - at[0]
			}
			return -1, 0
		}
	}
	text = lowerASCII(bytes.Clone(text))
	var lower []byte
	return func(b []byte) (int, int) {
		for from := 0; from < len(b); from += foldBytes {
			lower = lowerASCII(append(lower[:0], b[from:min(from+foldBytes+len(text), len(b))]...))
			if at := bytes.Index(lower, text); at >= 0 {
				return from + at, len(text)
			}
		}
		return -1, 0
	}
}

func lowerASCII(b []byte) []byte {
	for i, c := range b {
		if 'A' <= c && c <= 'Z' {
			b[i] += 'a' - 'A'
		}
	}
	return b
}

// Find returns an excerpt of a record that matches, in which the match is marked.
func (m *Matcher) Find(r *Record) (e Excerpt, found bool) {
	switch {
	case m.field != nil && !m.meetsCondition(r):
		return e, false
	case m.find == nil && m.in == "key":
		e = r.row()
		e.Key = r.keyCell(m.field.find)
	case m.find == nil:
		e = r.row()
		e.Value = r.valueCell(m.field.find)
	case m.searches("key") && m.hasEither(r.Key, r.Decoded.Key):
		e = r.row()
		e.Key = r.keyCell(m.marker(r.Decoded.Key))
	case m.searches("value") && m.hasEither(r.Value, r.Decoded.Value):
		e = r.row()
		e.Value = r.valueCell(m.marker(r.Decoded.Value))
	case m.searches("header") && m.inHeaders(r.Headers):
		e = r.row()
	default:
		return e, false
	}
	return e, true
}

// Err returns a *ConditionError once a field could not be compared with its operand. Nothing matches from then on, so
// the caller must stop.
func (m *Matcher) Err() error {
	if m.field == nil {
		return nil
	}
	return m.field.err
}

// Doubt returns nil unless the records so far suggest that the condition means something else than it was
// taken for. A later record may remove the doubt, so the caller refuses the condition only at the end.
func (m *Matcher) Doubt() (doubt *ConditionError) {
	if m.field == nil {
		return nil
	}
	for _, a := range m.field.ambiguities {
		if a.suggested && !a.settled && (doubt == nil || doubt.Likely) {
			doubt = a.err
		}
	}
	return doubt
}

// Times returns the times that the condition compares fields with.
func (m *Matcher) Times() []time.Time {
	if m.field == nil {
		return nil
	}
	return m.field.times
}

// Unseen returns the fields of the condition that no record has had so far.
func (m *Matcher) Unseen() (names []string) {
	if m.field == nil {
		return nil
	}
	for _, path := range m.field.unseen {
		if name := strings.Join(path, "."); !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

func (m *Matcher) meetsCondition(r *Record) bool {
	text := r.Decoded.Value.Or(r.Value)
	if m.in == "key" {
		text = r.Decoded.Key.Or(r.Key)
	}
	at, _ := m.field.find(text)
	return at >= 0
}

// marker returns what finds the match in the text that a row shows, or nil.
func (m *Matcher) marker(decoded schemas.Reading) finder {
	if m.hex && decoded.Text != nil {
		return nil
	}
	return m.find
}

func (m *Matcher) searches(part string) bool { return m.in == "" || m.in == part }

func (m *Matcher) has(b []byte) bool {
	at, _ := m.find(b)
	return at >= 0
}

func (m *Matcher) hasEither(stored []byte, decoded schemas.Reading) bool {
	return decoded.Text != nil && !m.hex && m.has(decoded.Text) || m.has(stored)
}

func (m *Matcher) inHeaders(headers Headers) bool {
	for name, value := range headers.All() {
		m.scratch = append(append(append(m.scratch[:0], name[:min(len(name), foldBytes)]...), '='), value[:min(len(value), foldBytes)]...)
		if m.has(name) || m.has(value) || m.has(m.scratch) {
			return true
		}
	}
	return false
}

// ParseHex reads bytes as people write them: in either case, with or without 0x, blanks and colons.
func ParseHex(text string) ([]byte, error) {
	digits := strings.NewReplacer("0x", "", `\x`, "", ":", "", ",", "").Replace(strings.ToLower(text))
	b, err := hex.DecodeString(strings.Join(strings.Fields(digits), ""))
	if err != nil {
		return nil, errors.New("hex needs two digits for each byte, such as 00 ff 1a")
	}
	return b, nil
}
