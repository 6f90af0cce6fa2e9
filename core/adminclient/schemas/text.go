package schemas

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"math"
	"math/big"
	"strconv"
	"strings"
	"unicode/utf8"

	"google.golang.org/protobuf/reflect/protoregistry"
)

// text is JSON that is being written, within the limits. It keeps its first error, and writers stop when they see one.
type text struct {
	b    []byte
	cost int
	err  error
	// doubt says why the text may not be what was written.
	doubt       string
	invalidUTF8 bool
	leftOver    bool // bytes follow the last field, which Avro's libraries ignore

	// For Protobuf:
	files         *protoregistry.Files // where the type of an Any is looked up
	unknownFields bool                 // the record has fields that the message lacks
	wrongTypes    bool                 // or that it has with another type
	tried         int                  // the cost of the readings that were discarded
}

// fits reports whether the schema accounts for every byte.
func (t *text) fits() bool { return t.err == nil && !t.unknownFields && !t.invalidUTF8 }

// doubts returns the gravest reason to distrust the text, or "".
func (t *text) doubts() string {
	if t.leftOver {
		return "bytes are left after its last field, so it may have been written with another schema"
	}
	if t.doubt == "" && t.invalidUTF8 {
		return "a string is not UTF-8 and its encoding is unknown, so some of its bytes are shown as U+FFFD"
	}
	return t.doubt
}

func (t *text) reset() { *t = text{b: t.b[:0]} }

func (t *text) fail(err error) {
	if t.err == nil {
		t.err = err
	}
}

// spend adds to the cost, and reports whether the writer may continue.
func (t *text) spend(cost int) bool {
	if t.cost += cost; t.cost > maxCost {
		t.fail(errCost)
	}
	if len(t.b) > maxTextBytes {
		t.fail(errTextSize)
	}
	return t.err == nil
}

// enter reports whether a value may be written at a depth.
func (t *text) enter(depth int) bool {
	if depth > maxDepth {
		t.fail(errDepth)
	}
	return t.spend(0)
}

// finish returns the first error.
func (t *text) finish() error {
	t.spend(0)
	return t.err
}

func (t *text) literal(s string) { t.b = append(t.b, s...) }

// element begins an element of the array or the object that is open.
func (t *text) element() {
	if last := t.b[len(t.b)-1]; last != '[' && last != '{' {
		t.b = append(t.b, ',')
	}
}

// member begins a member of the object that is open.
func (t *text) member(name string) {
	t.element()
	t.string(name)
	t.b = append(t.b, ':')
}

func (t *text) int(n int64) { t.b = strconv.AppendInt(t.b, n, 10) }

// float writes what JSON has no number for as a string.
func (t *text) float(f float64, bits int) {
	switch size := math.Abs(f); {
	case math.IsNaN(f):
		t.literal(`"NaN"`)
	case math.IsInf(f, 1):
		t.literal(`"Infinity"`)
	case math.IsInf(f, -1):
		t.literal(`"-Infinity"`)
	case size == 0 || size >= 1e-6 && size < 1e21:
		t.b = strconv.AppendFloat(t.b, f, 'f', -1, bits)
	default:
		t.b = strconv.AppendFloat(t.b, f, 'e', -1, bits)
	}
}

// string escapes every control character, so that the text is one line and safe on a terminal.
func (t *text) string(s string) {
	if !utf8.ValidString(s) {
		t.invalidUTF8 = true
	}
	t.b = append(t.b, '"')
	for _, r := range s {
		switch {
		case len(t.b) > maxTextBytes:
			t.fail(errTextSize)
			return
		case r == '"' || r == '\\':
			t.b = append(t.b, '\\', byte(r))
		case r == '\n':
			t.literal(`\n`)
		case r == '\t':
			t.literal(`\t`)
		case r < ' ' || r >= 0x7f && r <= 0x9f:
			t.b = fmt.Appendf(t.b, `\u%04x`, r)
		default:
			t.b = utf8.AppendRune(t.b, r)
		}
	}
	t.b = append(t.b, '"')
}

func (t *text) base64(b []byte) {
	t.b = append(base64.StdEncoding.AppendEncode(append(t.b, '"'), b), '"')
}

// A decimal beyond these stays bytes, because the time to convert it grows faster than its size.
const maxDecimalBytes, maxScale = 128, 400

// decimal writes a big-endian two's complement number with scale digits after the point, and reports whether it could.
func (t *text) decimal(unscaled []byte, scale int) bool {
	if len(unscaled) > maxDecimalBytes || scale < 0 || scale > maxScale {
		return false
	}
	n := new(big.Int).SetBytes(unscaled)
	if len(unscaled) > 0 && unscaled[0] >= 0x80 {
		n.Sub(new(big.Int).Lsh(big.NewInt(1), uint(8*len(unscaled))), n)
		t.literal("-")
	}
	digits := n.String()
	digits = strings.Repeat("0", max(0, scale+1-len(digits))) + digits
	t.literal(digits[:len(digits)-scale])
	if scale > 0 {
		t.literal("." + digits[len(digits)-scale:])
	}
	return true
}

// isPrintable reports whether b is UTF-8 with no control characters other than tabs and line breaks.
func isPrintable(b []byte) bool {
	return !bytes.ContainsFunc(b, func(r rune) bool { return r < ' ' && r != '\t' && r != '\n' && r != '\r' }) && utf8.Valid(b)
}
