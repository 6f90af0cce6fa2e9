package schemas

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/google/uuid"
)

var errShort = errors.New("it ends too early")

// avroReader copies Avro's binary encoding to a text. The library's decoder builds the whole value first, and a null or
// an empty record takes no bytes, so a hostile schema could make it build gigabytes from nothing.
type avroReader struct {
	rest []byte
	out  *text
}

func writeAvro(out *text, root *avroType, payload []byte) {
	r := avroReader{payload, out}
	if root.kind == "bytes" { // Confluent's serializers write no length here, and Avro's libraries do
		length, size := binary.Varint(payload)
		if size <= 0 || length != int64(len(payload)-size) {
			r.bytes(root, payload)
			return
		}
		out.doubt = "it is shown without the length that it begins with, but that may be data: Confluent's serializers write no length for the schema bytes"
	}
	r.value(root, 0)
	out.leftOver = len(r.rest) > 0
}

func (r *avroReader) long() int64 {
	n, size := binary.Varint(r.rest)
	if size <= 0 {
		r.out.fail(errShort)
		return 0
	}
	r.rest = r.rest[size:]
	return n
}

// take returns nil after an error.
func (r *avroReader) take(size int64) (b []byte) {
	if size < 0 || size > int64(len(r.rest)) {
		r.out.fail(errShort)
		return nil
	}
	b, r.rest = r.rest[:size], r.rest[size:]
	return b
}

// choice reads an index below count.
func (r *avroReader) choice(count int, of string) (index int64, ok bool) {
	if index = r.long(); index < 0 || index >= int64(count) {
		r.out.fail(fmt.Errorf("the schema has no such %s", of))
	}
	return index, r.out.err == nil
}

func (r *avroReader) value(t *avroType, depth int) {
	out := r.out
	if !out.enter(depth) {
		return
	}
	switch t.kind {
	case "null":
		out.literal("null")
	case "boolean":
		if b := r.take(1); len(b) == 1 && b[0] <= 1 {
			out.literal([...]string{"false", "true"}[b[0]])
		} else {
			out.fail(errors.New("a boolean is neither 0 nor 1"))
		}
	case "int", "long":
		r.integer(t)
	case "float":
		if b := r.take(4); b != nil {
			out.float(float64(math.Float32frombits(binary.LittleEndian.Uint32(b))), 32)
		}
	case "double":
		if b := r.take(8); b != nil {
			out.float(math.Float64frombits(binary.LittleEndian.Uint64(b)), 64)
		}
	case "string":
		out.string(string(r.take(r.long())))
	case "bytes":
		r.bytes(t, r.take(r.long()))
	case "fixed":
		r.bytes(t, r.take(int64(t.size)))
	case "enum":
		if i, ok := r.choice(len(t.names), "symbol of an enum"); ok {
			out.string(t.names[i])
		}
	case "union": // it cannot hold a union, so it needs no level of its own
		if i, ok := r.choice(len(t.parts), "branch of a union"); ok {
			r.value(t.parts[i], depth)
		}
	case "record":
		out.literal("{")
		for i := 0; i < len(t.parts) && out.err == nil; i++ {
			out.member(t.names[i])
			r.value(t.parts[i], depth+1)
		}
		out.literal("}")
	case "array":
		out.literal("[")
		r.elements(t, depth+1)
		out.literal("]")
	case "map":
		out.literal("{")
		r.elements(t, depth+1)
		out.literal("}")
	}
}

// elements reads the blocks of an array or a map. Each element adds to the text, whose limit ends a forged count.
func (r *avroReader) elements(t *avroType, depth int) {
	for r.out.err == nil {
		count := r.long()
		if count == 0 {
			return
		}
		if count < 0 {
			count = -max(count, -math.MaxInt64)
			r.long() // the size of the block
		}
		for ; count > 0 && r.out.err == nil; count-- {
			if t.kind == "map" {
				r.out.member(string(r.take(r.long())))
			} else {
				r.out.element()
			}
			r.value(t.parts[0], depth)
		}
	}
}

func (r *avroReader) bytes(t *avroType, b []byte) {
	switch {
	case t.logical == "decimal" && r.out.decimal(b, t.scale):
	case t.logical == "big-decimal" && r.bigDecimal(b):
	case t.logical == "uuid" && len(b) == len(uuid.UUID{}):
		r.out.string(uuid.UUID(b).String())
	default:
		r.out.base64(b)
	}
}

// bigDecimal writes a decimal that is followed by its own scale, and reports whether it could.
func (r *avroReader) bigDecimal(b []byte) bool {
	inner := avroReader{b, new(text)}
	unscaled := inner.take(inner.long())
	scale := inner.long()
	return inner.out.err == nil && len(inner.rest) == 0 && r.out.decimal(unscaled, int(scale))
}

func (r *avroReader) integer(t *avroType) {
	n := r.long()
	if t.kind == "int" && n != int64(int32(n)) {
		r.out.fail(errors.New("an int has more than 32 bits"))
	}
	if at, layout := avroTime(t.logical, n); layout != "" && at.Year() >= 1 && at.Year() <= 9999 {
		r.out.b = append(at.AppendFormat(append(r.out.b, '"'), layout), '"')
	} else {
		r.out.int(n)
	}
}

// avroTime returns the time that a number of a logical type stands for, or an empty layout.
func avroTime(logical string, n int64) (at time.Time, layout string) {
	const day, clock = 24 * 60 * 60, "15:04:05.999999999"
	switch {
	case logical == "date":
		return time.Unix(n*day, 0).UTC(), time.DateOnly
	case strings.HasSuffix(logical, "-millis"):
		at = time.UnixMilli(n).UTC()
	case strings.HasSuffix(logical, "-micros"):
		at = time.UnixMicro(n).UTC()
	case strings.HasSuffix(logical, "-nanos"):
		at = time.Unix(0, n).UTC()
	}
	switch {
	case strings.HasPrefix(logical, "timestamp-"):
		layout = time.RFC3339Nano
	case strings.HasPrefix(logical, "local-timestamp-"):
		layout = time.DateOnly + "T" + clock
	case strings.HasPrefix(logical, "time-") && n >= 0 && at.Unix() < day:
		layout = clock
	}
	return at, layout
}
