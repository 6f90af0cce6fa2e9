// Package options parses a backend's own settings, StartConfig.Options, in the style of
// package flag. Each setting is declared once, with its default, range and description.
// The JSON Schema, the validation and the values all derive from that declaration.
//
//	func settings(o *Options) *options.Set {
//		s := &options.Set{}
//		s.Int(&o.SegmentBytes, "log_segment_bytes", 64<<20, 1<<20, 1<<30, "size of a log segment")
//		s.Choice(&o.Profile, "profile", "lan", []string{"lan", "small", "wan"}, "tuning profile")
//		s.Duration(&o.Timeout, "timeout", 5*time.Second, time.Millisecond, time.Minute, "limit of one query")
//		s.Secret(&o.Password, "password", "the store's password")
//		return s
//	}
//
// Schema, Validate and Start of a backend are then
//
//	settings(new(Options)).Schema()
//	settings(new(Options)).Read(raw)
//	problems := settings(&b.options).Read(cfg.Options); err := options.Error(problems)
//
// The zero Set has no settings.
package options

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/consensus"
)

// Set holds a backend's settings. Declare them all before calling other methods; declaring
// one sets its variable to the default.
type Set struct {
	// AllowNull treats a setting whose value is null as absent instead of as an error.
	AllowNull bool

	fields []field
}

// field is one setting. set stores a value or explains why it is invalid.
type field struct {
	name   string
	schema property
	set    func(json.RawMessage) (problem string)
}

// property is a setting in the JSON Schema.
type property struct {
	Type        string   `json:"type"`
	Enum        []string `json:"enum,omitempty"`
	Minimum     *int64   `json:"minimum,omitempty"`
	Maximum     *int64   `json:"maximum,omitempty"`
	Format      string   `json:"format,omitempty"`
	Shortest    string   `json:"formatMinimum,omitempty"`
	Longest     string   `json:"formatMaximum,omitempty"`
	WriteOnly   bool     `json:"writeOnly,omitempty"`
	Default     any      `json:"default,omitempty"`
	Description string   `json:"description"`
}

// Int declares an integer from low to high.
func (s *Set) Int(to *int64, name string, value, low, high int64, about string) {
	*to = value
	s.add(name, property{Type: "integer", Minimum: &low, Maximum: &high, Default: value, Description: about}, func(raw json.RawMessage) string {
		n, err := decode[int64](raw)
		if err != nil || n < low || n > high {
			return fmt.Sprintf("want a whole number from %d to %d, got %.40s", low, high, raw)
		}
		*to = n
		return ""
	})
}

// Bool declares a boolean.
func (s *Set) Bool(to *bool, name string, value bool, about string) {
	*to = value
	s.add(name, property{Type: "boolean", Default: value, Description: about}, func(raw json.RawMessage) string {
		on, err := decode[bool](raw)
		if err != nil {
			return fmt.Sprintf("want true or false, got %.40s", raw)
		}
		*to = on
		return ""
	})
}

// Choice declares a string with a fixed set of values.
func (s *Set) Choice(to *string, name, value string, of []string, about string) {
	*to = value
	s.add(name, property{Type: "string", Enum: of, Default: value, Description: about}, func(raw json.RawMessage) string {
		word, err := decode[string](raw)
		if err != nil || !slices.Contains(of, word) {
			return fmt.Sprintf("want one of %s, got %.40s", strings.Join(of, ", "), raw)
		}
		*to = word
		return ""
	})
}

func (s *Set) add(name string, p property, set func(json.RawMessage) string) {
	s.fields = append(s.fields, field{name, p, set})
}

// decode refuses null, which package json would silently ignore.
func decode[T any](raw json.RawMessage) (value T, err error) {
	if bytes.Equal(raw, []byte("null")) {
		return value, errors.New("null")
	}
	err = json.Unmarshal(raw, &value)
	return value, err
}

// Read sets the variables from raw, which is a JSON object or empty. It returns every
// problem: declared settings in order, then unknown ones by name.
func (s *Set) Read(raw json.RawMessage) []consensus.Diagnostic {
	raw = bytes.TrimSpace(raw)
	var given map[string]json.RawMessage
	if len(raw) > 0 {
		if err := json.Unmarshal(raw, &given); err != nil {
			return []consensus.Diagnostic{{Message: "the options are not a JSON object"}}
		}
	}
	var problems []consensus.Diagnostic
	for _, f := range s.fields {
		value, ok := given[f.name]
		delete(given, f.name)
		if !ok || s.AllowNull && string(value) == "null" {
			continue
		}
		if problem := f.set(value); problem != "" {
			problems = append(problems, consensus.Diagnostic{Path: f.name, Message: problem})
		}
	}
	for _, name := range slices.Sorted(maps.Keys(given)) {
		problems = append(problems, consensus.Diagnostic{Path: name, Message: "there is no such option" + s.knownNames()})
	}
	return problems
}

// knownNames lists the valid options.
func (s *Set) knownNames() string {
	var names []string
	for _, f := range s.fields {
		names = append(names, f.name)
	}
	if names == nil {
		return ", the backend has none"
	}
	return "; known: " + strings.Join(names, ", ")
}

// Schema returns the JSON Schema of the settings, for consensus.Description.
func (s *Set) Schema() json.RawMessage {
	properties := make(map[string]property)
	for _, f := range s.fields {
		properties[f.name] = f.schema
	}
	schema, err := json.Marshal(map[string]any{
		"$schema":              "https://json-schema.org/draft/2020-12/schema",
		"type":                 "object",
		"properties":           properties,
		"additionalProperties": false,
	})
	if err != nil {
		panic(err) // the schema contains only strings, numbers and booleans
	}
	return schema
}

// Error returns the error that Start should return for problems, or nil if all are
// warnings.
func Error(problems []consensus.Diagnostic) error {
	var errs []error
	for _, p := range problems {
		if !p.Warning {
			errs = append(errs, fmt.Errorf("%w: options/%s: %s", consensus.ErrInvalidArgument, p.Path, p.Message))
		}
	}
	return errors.Join(errs...)
}
