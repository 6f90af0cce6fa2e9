package records

import (
	"bytes"
	"encoding/json"
	"iter"
	"strconv"
	"strings"
)

// maxSteps bounds the names in a path, and the arrays that are entered without one. Each step reads the value again.
const maxSteps = 16

// field locates a JSON value in a document: the value is at [from:to], and its name, if it has one, begins at start.
type field struct{ start, from, to int }

// document is a key or a value that is valid JSON.
type document struct {
	bytes []byte
	root  field
	// payload is zero unless root is the envelope of Kafka Connect's JsonConverter: {"schema":…,"payload":…}.
	payload field
}

func documentOf(b []byte) (d document, ok bool) {
	text := jsonIn(b)
	if !json.Valid(text) {
		return d, false
	}
	from := len(b) - len(text)
	d = document{bytes: b, root: field{from, from, len(b)}}
	if mayBeEnvelope(text) {
		d.payload = d.findPayload()
	}
	return d, true
}

// mayBeEnvelope looks only at the first name, so that other records need not be read to their end.
func mayBeEnvelope(text []byte) bool {
	if len(text) == 0 || text[0] != '{' {
		return false
	}
	first := text[skipBlanks(text, 1):]
	return bytes.HasPrefix(first, []byte(`"schema"`)) || bytes.HasPrefix(first, []byte(`"payload"`))
}

func (d document) findPayload() (payload field) {
	hasSchema := false
	for name, f := range d.children(d.root) {
		switch first := d.bytes[f.from]; {
		case string(name) == "payload":
			payload = f
		case string(name) == "schema" && (first == '{' || first == 'n'):
			hasSchema = true
		default:
			return field{}
		}
	}
	if !hasSchema {
		return field{}
	}
	return payload
}

func (d document) value(f field) []byte { return d.bytes[f.from:f.to] }

// children yields the members of an object, or the elements of an array without a name.
func (d document) children(of field) iter.Seq2[[]byte, field] {
	return func(yield func([]byte, field) bool) {
		b := d.bytes
		for pos := skipBlanks(b, of.from+1); b[pos] != '}' && b[pos] != ']'; {
			var name []byte
			f := field{start: pos, from: pos}
			if b[of.from] == '{' {
				end := endOfValue(b, pos)
				name, f.from = unquote(b[pos:end]), skipBlanks(b, skipBlanks(b, end)+1)
			}
			f.to = endOfValue(b, f.from)
			if !yield(name, f) {
				return
			}
			if pos = skipBlanks(b, f.to); b[pos] == ',' {
				pos = skipBlanks(b, pos+1)
			}
		}
	}
}

// at yields the fields at a path. An array without an index stands for each of its elements; at the path's end, it does
// so only if elements is set. Lists show an envelope's payload, so a path may begin there.
func (d document) at(path []string, elements bool) iter.Seq[field] {
	root := d.root
	if d.payload != (field{}) && path[0] != "schema" && path[0] != "payload" {
		root = d.payload
	}
	return func(yield func(field) bool) { d.follow(root, path, elements, maxSteps, yield) }
}

func (d document) has(path []string) bool {
	for range d.at(path, false) {
		return true
	}
	return false
}

// follow reports whether yield wants more.
func (d document) follow(f field, path []string, elements bool, arrays int, yield func(field) bool) bool {
	isArray := d.bytes[f.from] == '['
	switch {
	case len(path) == 0 && (!isArray || !elements):
		return yield(f)
	case !isArray && d.bytes[f.from] != '{':
		return true
	}
	index := -1
	if isArray && len(path) > 0 {
		if n, err := strconv.ParseUint(path[0], 10, 31); err == nil {
			index = int(n)
		}
	}
	i, more := 0, true
	for name, child := range d.children(f) {
		switch {
		case !isArray && string(name) == path[0], i == index:
			more = d.follow(child, path[1:], elements, arrays, yield)
		case isArray && index < 0 && arrays > 0:
			more = d.follow(child, path, elements, arrays-1, yield)
		}
		if !more {
			return false
		}
		i++
	}
	return true
}

func skipBlanks(b []byte, pos int) int { return len(b) - len(bytes.TrimLeft(b[pos:], jsonSpace)) }

// endOfValue returns the end of the value that begins at pos, within a valid array or object.
func endOfValue(b []byte, pos int) int {
	if strings.IndexByte(`"[{`, b[pos]) < 0 {
		return pos + bytes.IndexAny(b[pos:], ",]}"+jsonSpace)
	}
	for depth, inString := 0, false; ; pos++ {
		switch c := b[pos]; {
		case inString && c == '\\':
			pos++
		case c == '"':
			inString = !inString
		case !inString && (c == '[' || c == '{'):
			depth++
		case !inString && (c == ']' || c == '}'):
			depth--
		}
		if depth == 0 && !inString {
			return pos + 1
		}
	}
}

// unquote returns the characters of a valid JSON string.
func unquote(b []byte) []byte {
	if b = b[1 : len(b)-1]; bytes.IndexByte(b, '\\') < 0 {
		return b
	}
	j := jsonText{rest: b, inString: true}
	return j.fill(nil, len(b))
}
