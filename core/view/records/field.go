package records

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/big"
	"regexp"
	"strconv"
	"strings"
	"sync"
)

// maxSteps bounds the names in a path, and the arrays that are entered without one. Each step reads the value again.
const maxSteps = 16

// condition is a test of one field of a JSON text, such as customer.name = Ada.
type condition struct {
	path     []string
	operator string // empty if the field only has to exist
	text     string
	quoted   bool       // it matches only strings
	number   *big.Float // nil unless text is a number
	contains finder
}

// pathStep matches a name, a name in quotes or an index in brackets, with the dot that may follow.
var pathStep = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^(?:([^\s."\[\]=!<>~]+)|("(?:[^"\\]|\\.)*")|\[(\d+)\])\.?`)
})

func parseCondition(text string) (*condition, error) {
	wrong := fmt.Errorf("%q is not a condition such as customer.name = Ada; it may have =, !=, <, <=, >, >=, or ~ for contains", text)
	c, rest := new(condition), strings.TrimPrefix(strings.TrimPrefix(strings.TrimSpace(text), "$."), ".")
	for m := pathStep().FindStringSubmatch(rest); m != nil; m = pathStep().FindStringSubmatch(rest) {
		name := m[1] + m[3]
		if m[2] != "" && json.Unmarshal([]byte(m[2]), &name) != nil {
			return nil, wrong
		}
		c.path, rest = append(c.path, name), rest[len(m[0]):]
	}
	if len(c.path) == 0 || len(c.path) > maxSteps {
		return nil, wrong
	}
	if rest = strings.TrimSpace(rest); rest == "" {
		return c, nil
	}
	for _, operator := range []string{"==", "!=", "<=", ">=", "=", "<", ">", "~"} {
		if operand, ok := strings.CutPrefix(rest, operator); ok {
			c.operator, c.text = operator, strings.TrimSpace(operand)
			break
		}
	}
	c.quoted, c.number = strings.HasPrefix(c.text, `"`), parseNumber([]byte(c.text))
	if c.text == "" || c.quoted && json.Unmarshal([]byte(c.text), &c.text) != nil {
		return nil, wrong
	}
	c.contains = ignoringCase([]byte(c.text))
	return c, nil
}

// parseNumber reads a JSON number precisely enough to tell 64-bit ids apart, or returns nil.
func parseNumber(b []byte) *big.Float {
	const maxDigits, bits = 100, 400
	if len(b) == 0 || len(b) > maxDigits || b[0] != '-' && (b[0] < '0' || b[0] > '9') || !json.Valid(b) {
		return nil
	}
	if at := bytes.IndexAny(b, "eE"); at >= 0 && len(b)-at > len("e-308") {
		return nil
	}
	n, _, err := big.ParseFloat(string(b), 10, bits, big.ToNearestEven)
	if err != nil {
		return nil
	}
	return n
}

// find is a finder. It locates the first field that meets the condition.
func (c *condition) find(b []byte) (at, length int) {
	text := jsonIn(b)
	if !json.Valid(text) {
		return -1, 0
	}
	if at, length = c.within(text, c.path, maxSteps); at < 0 {
		return -1, 0
	}
	return len(b) - len(text) + at, length
}

// within follows a path in a valid JSON value. An array without an index stands for each of its elements.
func (c *condition) within(value []byte, path []string, arrays int) (at, length int) {
	isArray := value[0] == '['
	switch {
	case len(path) == 0 && (!isArray || c.operator == ""):
		if c.holds(value) {
			return 0, len(value)
		}
		return -1, 0
	case !isArray && value[0] != '{':
		return -1, 0
	}
	index := -1
	if isArray && len(path) > 0 {
		if n, err := strconv.ParseUint(path[0], 10, 31); err == nil {
			index = int(n)
		}
	}
	for i, pos := 0, skipBlanks(value, 1); value[pos] != '}' && value[pos] != ']'; i++ {
		begin, named := pos, false
		if !isArray {
			end := endOfValue(value, pos)
			named, pos = string(unquote(value[pos:end])) == path[0], skipBlanks(value, skipBlanks(value, end)+1)
		}
		end := endOfValue(value, pos)
		switch at = -1; {
		case named || i == index:
			at, length = c.within(value[pos:end], path[1:], arrays)
		case isArray && index < 0 && arrays > 0:
			at, length = c.within(value[pos:end], path, arrays-1)
		}
		if at == 0 { // the match includes the name
			return begin, end - begin
		} else if at > 0 {
			return pos + at, length
		}
		if pos = skipBlanks(value, end); value[pos] == ',' {
			pos = skipBlanks(value, pos+1)
		}
	}
	return -1, 0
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

func (c *condition) holds(value []byte) bool {
	isString := value[0] == '"'
	if isString {
		value = unquote(value)
	}
	order, ordered := bytes.Compare(value, []byte(c.text)), isString && c.number == nil
	equal := order == 0 && (isString || !c.quoted)
	if c.number != nil {
		// A string of digits has a size, but "007" is another id than 7.
		if n := parseNumber(value); n != nil {
			order, ordered = n.Cmp(c.number), true
			equal = equal || !isString && order == 0
		}
	}
	switch c.operator {
	case "=", "==":
		return equal
	case "!=":
		return !equal
	case "<":
		return ordered && order < 0
	case "<=":
		return ordered && order <= 0
	case ">":
		return ordered && order > 0
	case ">=":
		return ordered && order >= 0
	case "~":
		at, _ := c.contains(value)
		return at >= 0
	}
	return true
}
