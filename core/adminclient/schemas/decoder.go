// Package schemas turns binary keys and values into JSON that a person can read: Avro, Protobuf and JSON Schema with
// the help of a schema registry, and Protobuf's numbered fields and integers without one.
//
// Records and schemas are both untrusted. Decoding never fails a read: what cannot be decoded stays as it is stored, with
// the reason. The package connects only to the address in [Config], opens no file, and bounds its work by limits.go.
//
// A [Registry] is shared, and caches schemas. A [Decoder] serves one read, and is not safe for concurrent use.
package schemas

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"time"
	"unicode/utf8"
)

// Format says how to read a key or a value.
type Format string

// The formats.
const (
	Raw      Format = "raw"      // as stored
	Auto     Format = "auto"     // by its content
	Schema   Format = "schema"   // by the id that a registry's serializer has added
	Protobuf Format = "protobuf" // numbered fields, without a schema
	Integer  Format = "integer"  // signed and big-endian, as Kafka's serializers write it
)

// Formats are those of a record's key and value. An empty one is Raw.
type Formats struct{ Key, Value Format }

// Form says what was found in a key or a value.
type Form struct {
	Kind   string // such as "Avro" or "int64"; empty if it was not decoded
	Schema ID     // zero if it names none
	// Problem says why it was not decoded, or only without its schema.
	Problem error
	// Doubt says why the decoded text may not be what was written, or is empty.
	Doubt string
}

// Label returns a short description such as "Avro, schema 7", or "" for plain bytes.
func (f Form) Label() string {
	switch {
	case f.Schema == ID{}:
		return f.Kind
	case f.Kind == "":
		return "schema " + f.Schema.String()
	}
	return f.Kind + ", schema " + f.Schema.String()
}

// Reading is a key or a value after decoding.
type Reading struct {
	// Text is JSON, or nil if the stored bytes are all there is to show. It is valid until the same part of the next record
	// is decoded, and only as long as the stored bytes are.
	Text []byte
	Form
}

// Or returns the text, or else the stored bytes.
func (r Reading) Or(stored []byte) []byte {
	if r.Text == nil {
		return stored
	}
	return r.Text
}

// ErrNoRegistry is the problem of a record that needs a schema when there is no registry to ask.
var ErrNoRegistry = errors.New("no schema registry is configured")

var errNoID = errors.New("it has no schema id, neither in its first five bytes nor in a header")

var errMisfit = errors.New("it does not fit schema")

// The kinds that need no schema.
const (
	jsonKind     = "JSON"
	numberedKind = "Protobuf fields"
)

// Decoder decodes the records of one read.
type Decoder struct {
	key, value part
}

// part decodes keys or values. Each has its own lookups, so that keys that only look like schema ids leave the values
// readable.
type part struct {
	format  Format
	lookups lookups
	out     text
	work    int
}

// NewDecoder returns a decoder that waits for the registry, which may be nil, for at most patience in every half
// minute, for keys and again for values. With a patience of 0 it waits for each lookup until that times out.
func NewDecoder(registry *Registry, formats Formats, patience time.Duration) *Decoder {
	l := lookups{registry: registry, patience: patience}
	return &Decoder{key: part{format: formats.Key, lookups: l}, value: part{format: formats.Value, lookups: l}}
}

// Key decodes a key. header is the value of the record's last KeyHeader, or nil.
func (d *Decoder) Key(ctx context.Context, stored, header []byte) Reading {
	return d.key.decode(ctx, stored, header)
}

// Value decodes a value. header is the value of the record's last ValueHeader, or nil.
func (d *Decoder) Value(ctx context.Context, stored, header []byte) Reading {
	return d.value.decode(ctx, stored, header)
}

// TakeWork returns roughly how many bytes were handled since the last call. A small record may cost megabytes.
func (d *Decoder) TakeWork() int {
	work := d.key.work + d.value.work
	d.key.work, d.value.work = 0, 0
	return work
}

func (p *part) decode(ctx context.Context, stored, header []byte) (r Reading) {
	if stored == nil {
		return r
	}
	out := &p.out
	out.reset()
	switch p.format {
	case Auto:
		r = p.automatic(ctx, out, stored, header)
	case Schema:
		if f, ok := frameOf(stored, header); ok {
			r = p.framed(ctx, out, f)
		} else {
			r.Problem = errNoID
		}
	case Protobuf:
		r = asNumbered(out, stored, header)
	case Integer:
		r = asInteger(out, stored)
	}
	p.work += len(out.b) + out.cost + out.tried
	return r
}

func (p *part) automatic(ctx context.Context, out *text, stored, header []byte) Reading {
	// The first byte of a number of ordinary size only repeats its sign.
	number := (len(stored) == 4 || len(stored) == 8) && (stored[0] == 0 || stored[0] == 0xff)
	f, framed := frameOf(stored, header)
	switch {
	case framed:
		r := p.framed(ctx, out, f)
		unasked := errors.Is(r.Problem, ErrNoRegistry) || errors.Is(r.Problem, errMisses)
		refuted := errors.Is(r.Problem, errUnknown) || errors.Is(r.Problem, errMisfit) || out.invalidUTF8 || out.leftOver
		if number && !f.inHeader && (refuted || unasked && r.Text == nil) {
			return asInteger(out, stored)
		}
		return r
	case number:
		return asInteger(out, stored)
	case len(stored) <= maxStoredBytes && looksNumbered(stored) && !isPrintable(stored):
		out.numbered(stored, 0)
		if out.finish() == nil {
			return Reading{out.b, Form{Kind: numberedKind}}
		}
	}
	return Reading{}
}

func (p *part) framed(ctx context.Context, out *text, f frame) Reading {
	r := Reading{Schema: f.id}
	s, err := p.lookups.schema(ctx, f.id)
	p.work++ // it may have waited
	switch {
	case err != nil:
		return withoutSchema(out, f, err)
	case s.write == nil && isJSON(f.payload):
		r.Text, r.Kind = f.payload, s.kind
	case s.write == nil:
		r.Problem = fmt.Errorf("%w %s: it is not JSON", errMisfit, f.id)
	case len(f.payload) > maxStoredBytes:
		r.Problem = errStoredSize
	default:
		s.write(out, f)
		if err := out.finish(); errors.Is(err, errLimit) {
			r.Problem = err
		} else if err != nil {
			r.Problem = fmt.Errorf("%w %s: %w", errMisfit, f.id, err)
		} else {
			r.Text, r.Kind, r.Doubt = out.b, s.kind, out.doubts()
		}
	}
	return r
}

// withoutSchema shows what needs no schema. It guesses at Protobuf only if there is no registry, so that a failing
// registry does not change the shape of the text.
func withoutSchema(out *text, f frame, why error) Reading {
	r, absent := Reading{Schema: f.id, Problem: why}, errors.Is(why, ErrNoRegistry)
	if len(f.payload) > 1 && isJSON(f.payload) {
		r.Text, r.Kind = f.payload, jsonKind
		if absent {
			r.Problem = nil // a schema would add nothing
		}
		return r
	}
	if !absent || len(f.payload) > maxStoredBytes {
		return r
	}
	if _, message, ok := f.message(); ok && looksNumbered(message) {
		out.numbered(message, 0)
		if out.finish() == nil {
			r.Text, r.Kind = out.b, numberedKind
		}
	}
	return r
}

func isJSON(b []byte) bool { return json.Valid(b) && utf8.Valid(b) }

func asNumbered(out *text, stored, header []byte) (r Reading) {
	if f, ok := frameOf(stored, header); ok {
		if _, message, ok := f.message(); ok {
			r.Schema, stored = f.id, message
		}
	}
	switch {
	case len(stored) > maxStoredBytes:
		r.Problem = errStoredSize
	case !isMessage(stored):
		r.Problem = errors.New("it is not a Protobuf message")
	default:
		out.numbered(stored, 0)
		if r.Problem = out.finish(); r.Problem == nil {
			r.Text, r.Kind = out.b, numberedKind
		}
	}
	return r
}

var errNotInteger = errors.New("it is not an integer of 1, 2, 4 or 8 bytes")

func asInteger(out *text, stored []byte) Reading {
	kinds := [...]string{1: "int8", 2: "int16", 4: "int32", 8: "int64"}
	if len(stored) >= len(kinds) || kinds[len(stored)] == "" {
		return Reading{Problem: errNotInteger}
	}
	n := int64(int8(stored[0]))
	for _, b := range stored[1:] {
		n = n<<8 | int64(b)
	}
	out.b = strconv.AppendInt(out.b[:0], n, 10)
	return Reading{out.b, Form{Kind: kinds[len(stored)]}}
}
