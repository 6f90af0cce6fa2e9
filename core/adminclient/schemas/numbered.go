package schemas

import (
	"cmp"
	"encoding/hex"
	"math"
	"slices"
	"strconv"

	"google.golang.org/protobuf/encoding/protowire"
)

// wireField is a field of a Protobuf message as it is stored.
type wireField struct {
	number protowire.Number
	kind   protowire.Type
	scalar uint64
	bytes  []byte
}

// wireFieldCost is about the size of a wireField in a growing slice.
const wireFieldCost = 96

// nextField reads a field. It refuses groups, which are obsolete and would let most JSON begin like a message.
func nextField(b []byte) (f wireField, rest []byte, ok bool) {
	var size int
	if f.number, f.kind, size = protowire.ConsumeTag(b); size < 0 || f.number > protowire.MaxValidNumber {
		return f, nil, false
	}
	b = b[size:]
	switch f.kind {
	case protowire.VarintType:
		f.scalar, size = protowire.ConsumeVarint(b)
	case protowire.Fixed64Type:
		f.scalar, size = protowire.ConsumeFixed64(b)
	case protowire.Fixed32Type:
		var bits uint32
		bits, size = protowire.ConsumeFixed32(b)
		f.scalar = uint64(bits)
	case protowire.BytesType:
		f.bytes, size = protowire.ConsumeBytes(b)
	default:
		size = -1
	}
	return f, b[max(size, 0):], size >= 0
}

// isMessage reports whether b is a sequence of fields.
func isMessage(b []byte) bool {
	ok := true
	for ok && len(b) > 0 {
		_, b, ok = nextField(b)
	}
	return ok
}

// looksNumbered is a stricter isMessage for guessing. Serializers write fields in order, and people number them from 1.
func looksNumbered(b []byte) bool {
	const largestStep = 1000
	var last protowire.Number
	for len(b) > 0 {
		f, rest, ok := nextField(b)
		if !ok || f.number < last || f.number > last+largestStep {
			return false
		}
		last, b = f.number, rest
	}
	return last > 0
}

// numbered writes a message as an object whose names are the field numbers. b must pass isMessage.
func (t *text) numbered(b []byte, depth int) {
	t.literal("{")
	t.numberedMembers(b, depth)
	t.literal("}")
}

func (t *text) numberedMembers(b []byte, depth int) {
	var fields []wireField
	for len(b) > 0 && t.spend(wireFieldCost) {
		var f wireField
		f, b, _ = nextField(b) // the caller has checked it
		fields = append(fields, f)
	}
	slices.SortStableFunc(fields, func(a, b wireField) int { return cmp.Compare(a.number, b.number) })
	for i, f := range fields {
		if !t.enter(depth) {
			return
		}
		first, last := i == 0 || fields[i-1].number != f.number, i == len(fields)-1 || fields[i+1].number != f.number
		if first {
			t.member(strconv.Itoa(int(f.number)))
		} else {
			t.literal(",")
		}
		if first && !last {
			t.literal("[")
		}
		t.guess(f, depth)
		if last && !first {
			t.literal("]")
		}
	}
}

// guess writes a field in the most likely of the types that are stored alike.
func (t *text) guess(f wireField, depth int) {
	ordinary := func(f float64) bool { return math.Abs(f) > 1e-9 && math.Abs(f) < 1e15 }
	single, double := float64(math.Float32frombits(uint32(f.scalar))), math.Float64frombits(f.scalar)
	switch {
	case f.kind == protowire.BytesType:
		t.guessBytes(f.bytes, depth)
	case f.kind == protowire.Fixed32Type && ordinary(single):
		t.float(single, 32)
	case f.kind == protowire.Fixed64Type && ordinary(double):
		t.float(double, 64)
	default:
		t.int(int64(f.scalar))
	}
}

func (t *text) guessBytes(b []byte, depth int) {
	if !t.spend(len(b) / 4) { // each level reads the bytes again
		return
	}
	printable := isPrintable(b)
	switch {
	case printable && (len(b) == 0 || b[0] >= ' '): // the tag of a string in field 1 is a line break
		t.string(string(b))
	case isMessage(b):
		t.numbered(b, depth+1)
	case printable:
		t.string(string(b))
	default:
		t.b = append(hex.AppendEncode(append(t.b, `"0x`...), b), '"')
	}
}
