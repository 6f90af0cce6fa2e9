package records

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/quorate/quorate/core/adminclient/records"
	"github.com/quorate/quorate/core/ops/console/frame"
)

// span is text with a class of records.css. An escape has its own class, so that it differs from the same characters
// in the record.
type span struct{ Class, Text string }

const (
	escapeClass = "escape"
	// inlineHexBytes is how much of a binary value fits a row.
	inlineHexBytes = 48
	// maxIndent keeps deep nesting from multiplying the size of a value.
	maxIndent = 12
)

// showsHex reports whether to show b in hex. as is text, hex, or anything else to choose by the content.
func showsHex(b []byte, as string) bool {
	return as == "hex" || as != "text" && (!utf8.Valid(b) || bytes.IndexByte(b, 0) >= 0)
}

// inline formats a clip for one line.
func inline(c records.Clip, as string) (spans []span) {
	switch {
	case c.Null:
		return []span{{"absent", "null"}}
	case c.Size == 0:
		return []span{{"absent", "empty"}}
	case c.Skipped > 0:
		spans = append(spans, span{"absent", "…"})
	}
	if c.Form.Kind == "" && showsHex(c.Bytes, as) {
		c.Bytes = c.Bytes[:min(len(c.Bytes), inlineHexBytes)]
		spans = append(spans, span{"hex", fmt.Sprintf("% x", c.Bytes)})
	} else {
		spans = appendText(spans, "", c.Bytes[:c.MatchFrom], "")
		spans = appendText(spans, "match", c.Bytes[c.MatchFrom:c.MatchTo], "")
		spans = appendText(spans, "", c.Bytes[c.MatchTo:], "")
	}
	if c.Cut() {
		spans = append(spans, span{"absent", "…"})
	}
	return spans
}

// appendText appends b with escapes for what is invisible, reorders text or is not UTF-8, except for the characters in
// keep.
func appendText(spans []span, class string, b []byte, keep string) []span {
	from, escaping := 0, false
	flush := func(to int) {
		if text := string(b[from:to]); to > from && escaping {
			spans = append(spans, span{escapeClass, frame.Visible(text)})
		} else if to > from {
			spans = append(spans, span{class, text})
		}
		from = to
	}
	for i := 0; i < len(b); {
		r, size := utf8.DecodeRune(b[i:])
		hidden := false
		if r < ' ' || r > '~' {
			joins := (r == '\u200c' || r == '\u200d') && i > 0 && b[i-1] >= utf8.RuneSelf && !escaping // within emoji and several scripts
			char := string(b[i : i+size])
			hidden = !joins && !strings.ContainsRune(keep, r) && frame.Visible(char) != char
		}
		if hidden != escaping {
			flush(i)
			escaping = hidden
		}
		i += size
	}
	flush(len(b))
	return spans
}

func hexDump(b []byte) []span { return []span{{"", hex.Dump(b)}} }

// indentJSON lays out the beginning of a valid JSON text. It changes only the white space between tokens, so numbers,
// escapes and repeated names stay as they are stored.
func indentJSON(b []byte) (spans []span) {
	const space = " \t\r\n"
	depth := 0
	var between strings.Builder // punctuation since the last name or value
	newline := func() { between.WriteString("\n" + strings.Repeat("  ", min(depth, maxIndent))) }
	for b = bytes.TrimLeft(b, space); len(b) > 0; {
		token := b[:tokenLength(b)]
		b = bytes.TrimLeft(b[len(token):], space)
		switch c := token[0]; {
		case (c == '{' || c == '[') && len(b) > 0 && (b[0] == '}' || b[0] == ']'):
			between.Write([]byte{c, b[0]})
			b = bytes.TrimLeft(b[1:], space)
		case c == '{' || c == '[':
			between.WriteByte(c)
			depth++
			newline()
		case c == '}' || c == ']':
			depth--
			newline()
			between.WriteByte(c)
		case c == ',':
			between.WriteByte(c)
			newline()
		case c == ':':
			between.WriteString(": ")
		default:
			spans = appendText(append(spans, span{"", between.String()}), tokenClass(token, b), token, "")
			between.Reset()
		}
	}
	return append(spans, span{"", between.String()})
}

func tokenLength(b []byte) int {
	if b[0] != '"' {
		if end := bytes.IndexAny(b, "{}[],: \t\r\n"); end >= 0 {
			return max(end, 1)
		}
		return len(b)
	}
	for i := 1; i < len(b); i++ {
		switch b[i] {
		case '\\':
			i++
		case '"':
			return i + 1
		}
	}
	return len(b)
}

func tokenClass(token, rest []byte) string {
	switch {
	case token[0] != '"':
		return "json-literal"
	case len(rest) > 0 && rest[0] == ':':
		return "json-name"
	}
	return "json-string"
}
