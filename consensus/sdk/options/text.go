package options

import (
	"encoding/json"
	"fmt"
	"time"
)

// String declares a string. Use Secret if it may hold a password.
func (s *Set) String(to *string, name, value, about string) {
	*to = value
	s.add(name, property{Type: "string", Default: value, Description: about}, setString(to))
}

// Secret declares a string that Quorate never shows. It is empty by default. Operators can set NAME_file instead; the
// host then passes the content of that file as NAME.
func (s *Set) Secret(to *string, name, about string) {
	*to = ""
	s.add(name, property{Type: "string", WriteOnly: true, Description: about}, setString(to))
}

// setString does not quote a wrong value, which may be secret.
func setString(to *string) func(json.RawMessage) string {
	return func(raw json.RawMessage) string {
		text, err := decode[string](raw)
		if err != nil {
			return "want a string: put the value in quotes"
		}
		*to = text
		return ""
	}
}

// Duration declares a duration from low to high, in the syntax of time.ParseDuration.
func (s *Set) Duration(to *time.Duration, name string, value, low, high time.Duration, about string) {
	*to = value
	p := property{Type: "string", Format: "go-duration", Shortest: low.String(), Longest: high.String(), Default: value.String(), Description: about}
	s.add(name, p, func(raw json.RawMessage) string {
		text, err := decode[string](raw)
		if err != nil {
			text = string(raw) // 0 needs no unit, so it arrives as a number
		}
		d, err := time.ParseDuration(text)
		if err != nil || d < low || d > high {
			return fmt.Sprintf("want a duration from %v to %v, with a unit (ms, s, m or h), got %.40s", low, high, raw)
		}
		*to = d
		return ""
	})
}
