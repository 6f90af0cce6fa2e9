package records

import (
	"bytes"
	"encoding/hex"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

const (
	jsonPunctuation = `"{}[]:,`
	jsonSpace       = " \t\r\n"
)

// jsonText reads JSON, or a fragment of it, in a form that is the same for every encoder: escapes are decoded, and the
// space between tokens is dropped. Punctuation becomes control characters, so that it differs from the same
// characters within a string.
type jsonText struct {
	rest     []byte
	inString bool
}

// next appends the form of the next byte or escape.
func (j *jsonText) next(form []byte) []byte {
	c := j.rest[0]
	if c == '\\' && j.inString {
		r, size := unescape(j.rest)
		j.rest = j.rest[size:]
		return utf8.AppendRune(form, r)
	}
	j.rest = j.rest[1:]
	switch {
	case c == '"':
		j.inString = !j.inString
	case j.inString:
		return append(form, c)
	case strings.IndexByte(jsonSpace, c) >= 0:
		return form
	}
	if i := strings.IndexByte(jsonPunctuation, c); i >= 0 {
		c = byte(1 + i)
	}
	return append(form, c)
}

// fill appends to form until it has at least size bytes, or the input ends.
func (j *jsonText) fill(form []byte, size int) []byte {
	for len(j.rest) > 0 && len(form) < size {
		form = j.next(form)
	}
	return form
}

// unescape decodes the escape at the start of b. An invalid one is a backslash.
func unescape(b []byte) (r rune, size int) {
	if first, ok := codeUnit(b); ok {
		second, _ := codeUnit(b[codeUnitSize:])
		if pair := utf16.DecodeRune(first, second); pair != utf8.RuneError {
			return pair, 2 * codeUnitSize
		}
		return first, codeUnitSize
	}
	if len(b) > 1 {
		if i := strings.IndexByte(`"\/bfnrt`, b[1]); i >= 0 {
			return rune("\"\\/\b\f\n\r\t"[i]), 2
		}
	}
	return '\\', 1
}

const codeUnitSize = len(`\u0000`)

func codeUnit(b []byte) (unit rune, ok bool) {
	if len(b) < codeUnitSize || b[0] != '\\' || b[1] != 'u' {
		return 0, false
	}
	var pair [2]byte
	_, err := hex.Decode(pair[:], b[2:codeUnitSize])
	return rune(pair[0])<<8 | rune(pair[1]), err == nil
}

// schemaPrefix is the length of the zero byte and the id that a schema registry's serializer puts before a value.
const schemaPrefix = 5

// jsonIn returns the end of b that begins like a JSON object, array or string, or nil.
func jsonIn(b []byte) []byte {
	if len(b) > schemaPrefix && b[0] == 0 {
		b = b[schemaPrefix:]
	}
	b = bytes.TrimLeft(bytes.TrimPrefix(b, []byte("\ufeff")), jsonSpace)
	if len(b) == 0 || strings.IndexByte(`{["`, b[0]) < 0 {
		return nil
	}
	return b
}

// storedRange returns the bytes of json that make up form[from:to].
func storedRange(json []byte, from, to int) (at, length int) {
	j := jsonText{rest: json}
	var unit [utf8.UTFMax]byte
	for formed := 0; formed < to; formed += len(j.next(unit[:0])) {
		if formed <= from {
			at = len(json) - len(j.rest)
		}
	}
	return at, len(json) - len(j.rest) - at
}
