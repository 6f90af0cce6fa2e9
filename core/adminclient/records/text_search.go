package records

import (
	"bytes"
	"math"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/text/unicode/norm"
)

// finder locates a text in b. at is -1 if b does not have it.
type finder func(b []byte) (at, length int)

// textSearch finds a text however a producer has spelled it.
type textSearch struct {
	stored, formed finder // look at the stored bytes, and at the form of jsonText
	plain          bool   // formed finds nothing new in JSON without escapes
	window         []byte
}

func newTextSearch(text string, compile func(text []byte) finder) *textSearch {
	spellings := []string{text, norm.NFC.String(text), norm.NFD.String(text)} // ü is one character, or u and a mark
	forms := slices.Clone(spellings)
	for _, s := range spellings { // a fragment may begin inside a string or outside
		forms = append(forms, jsonForm(s, true))
		if strings.ContainsAny(s, jsonPunctuation) {
			forms = append(forms, jsonForm(s, false))
		}
	}
	// The console shows invisible characters as Go's escapes.
	if shown, err := strconv.Unquote(`"` + strings.ReplaceAll(text, `"`, `\"`) + `"`); err == nil {
		spellings = append(spellings, shown)
	}
	return &textSearch{stored: anyOf(spellings, compile), formed: anyOf(forms, compile), plain: !strings.ContainsAny(text, jsonPunctuation+`\`)}
}

func jsonForm(text string, inString bool) string {
	j := jsonText{[]byte(text), inString}
	return string(j.fill(nil, math.MaxInt))
}

func anyOf(texts []string, compile func(text []byte) finder) finder {
	var finders []finder
	for i, text := range texts {
		if !slices.Contains(texts[:i], text) {
			finders = append(finders, compile([]byte(text)))
		}
	}
	return func(b []byte) (int, int) {
		for _, find := range finders {
			if at, length := find(b); at >= 0 {
				return at, length
			}
		}
		return -1, 0
	}
}

// overlapBytes is longer than any match, even after decomposition and a change of case have each tripled the text.
const overlapBytes = 10 * MaxQueryBytes

// find is a finder. It converts JSON one window at a time, so its memory does not grow with the value.
func (s *textSearch) find(b []byte) (at, length int) {
	if at, length = s.stored(b); at >= 0 || s.plain && bytes.IndexByte(b, '\\') < 0 {
		return at, length
	}
	json := jsonIn(b)
	s.window = s.window[:0]
	for j, passed := (jsonText{rest: json}), 0; len(j.rest) > 0; {
		old := max(0, len(s.window)-overlapBytes)
		s.window, passed = j.fill(slices.Delete(s.window, 0, old), foldBytes), passed+old
		if at, length = s.formed(s.window); at >= 0 {
			at, length = storedRange(json, passed+at, passed+at+length)
			return len(b) - len(json) + at, length
		}
	}
	return -1, 0
}
