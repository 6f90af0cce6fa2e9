package jsonlines

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// excerptBytes is how much of a line a message quotes.
const excerptBytes = 500

// excerpt returns the start of a line. It redacts first, because half a secret would not be recognized.
func (c *child) excerpt(line []byte) string {
	whole := c.redact(string(line))
	text := strings.ToValidUTF8(whole[:min(len(whole), excerptBytes)], "?")
	if len(whole) > excerptBytes {
		return text + "…"
	}
	return text
}

// numberOf reports whether a line is meant as an answer, which is a JSON object with the member "n", and returns that
// number. It returns 0, which no request has, for a value that is no number. The rest of the line may be malformed.
func numberOf(line []byte) (n uint64, isAnswer bool) {
	if rest, ok := bytes.CutPrefix(line, []byte(`{"n":`)); ok { // the usual form needs no decoder
		digits, _, _ := bytes.Cut(rest, []byte(","))
		if n, err := strconv.ParseUint(string(bytes.TrimSpace(digits)), 10, 64); err == nil {
			return n, true
		}
	}
	d := jsontext.NewDecoder(bytes.NewBuffer(line))
	if t, err := d.ReadToken(); err != nil || t.Kind() != '{' {
		return 0, false
	}
	for {
		name, err := d.ReadToken()
		if err != nil || name.Kind() != '"' {
			return 0, false
		}
		isNumber := name.String() == "n"
		value, err := d.ReadValue()
		if isNumber {
			n, _ = strconv.ParseUint(string(value), 10, 64) // see above
			return n, true
		}
		if err != nil {
			return 0, false
		}
	}
}

// decode reads an answer strictly. Its errors speak of the JSON, and not of Go's types.
func decode(line []byte, into any) error {
	err := json.Unmarshal(line, into, json.RejectUnknownMembers(true))
	if wrong, ok := errors.AsType[*json.SemanticError](err); ok {
		if errors.Is(err, json.ErrUnknownName) {
			return fmt.Errorf("%s is an unknown field", wrong.JSONPointer)
		}
		return fmt.Errorf("%s must be %s", wrong.JSONPointer, describe(wrong.GoType))
	}
	if broken, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		return fmt.Errorf("it is not JSON from byte %d on (%w)", broken.ByteOffset, broken.Err)
	}
	return err
}

func describe(t reflect.Type) string {
	if t == nil {
		return "another value"
	}
	switch t.Kind() {
	case reflect.Pointer:
		return describe(t.Elem())
	case reflect.Bool:
		return "true or false"
	case reflect.String:
		return "a string"
	case reflect.Uint16:
		return "a whole number from 0 to 65535"
	case reflect.Uint64:
		return "a whole number that is not negative"
	case reflect.Int64:
		return "a whole number"
	case reflect.Slice:
		if t.Elem().Kind() == reflect.Uint8 {
			return "a string in base64"
		}
		return "a list"
	default:
		return "an object"
	}
}

// field says whether an object has a member.
type field struct {
	name    string
	present bool
}

// isGiven reports whether a member of any type is present. As for all others, null counts as missing.
func isGiven(v jsontext.Value) bool { return v != nil && v.Kind() != 'n' }

// checkFields returns an error unless an object has all required fields, and of the others only optional ones.
func checkFields(all []field, required, optional []string) error {
	for _, f := range all {
		needed := slices.Contains(required, f.name)
		if needed && !f.present {
			return fmt.Errorf("needs the field %q", f.name)
		}
		if f.present && !needed && !slices.Contains(optional, f.name) {
			return fmt.Errorf("has no field %q", f.name)
		}
	}
	return nil
}

// mistake describes a wrong answer, and quotes it.
func (c *child) mistake(request string, line []byte, what error) error {
	return fmt.Errorf("%s gave a wrong answer to %s: %w; it printed: %s", c.name, request, what, c.excerpt(line))
}
