package schemas

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
)

// avroType is a type of a parsed schema, with what decoding needs and every name resolved.
type avroType struct {
	kind, logical string
	size, scale   int
	names         []string    // of a record's fields, or an enum's symbols
	parts         []*avroType // a record's fields, a union's branches, or the elements of an array or a map
}

// compileAvro parses the sources, of which the last is the schema and the others are its references. It reads only what
// decides the layout of the bytes: registries hold schemas whose defaults, names and aliases a library would refuse.
func compileAvro(sources []source) (*schema, error) {
	l := avroLinker{named: map[string]*avroType{}}
	var root *avroType
	for _, s := range sources {
		tree, err := readLenientJSON(s.text)
		if err == nil {
			err = l.convert(&root, tree, "", 0)
		}
		if err != nil {
			return nil, s.explain(err)
		}
	}
	for _, r := range l.references {
		if *r.place = cmp.Or(l.named[qualify(r.namespace, r.name)], l.named[r.name]); *r.place == nil {
			return nil, fmt.Errorf("the type %.64q is not defined", r.name)
		}
	}
	return &schema{kind: "Avro", write: func(out *text, f frame) { writeAvro(out, root, f.payload) }}, nil
}

// readLenientJSON also accepts the comments that Java's parser does, and the NaN and Infinity that Python writes.
func readLenientJSON(text string) (tree any, err error) {
	if !json.Valid([]byte(text)) {
		tokens := regexp.MustCompile(`(?s)"(?:[^"\\]|\\.)*"?|//[^\n]*|/\*.*?(?:\*/|$)|NaN|Infinity`)
		text = tokens.ReplaceAllStringFunc(strings.TrimPrefix(text, "\ufeff"), func(token string) string {
			switch token[0] {
			case '"':
				return token
			case '/':
				return " "
			}
			return "0"
		})
	}
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber() // a default may be out of any range
	if err := decoder.Decode(&tree); err != nil {
		return nil, fmt.Errorf("it is not JSON: %w", err)
	}
	return tree, nil
}

// avroLinker collects the named types, and the places that refer to them before they are defined.
type avroLinker struct {
	named      map[string]*avroType
	references []avroReference
}

type avroReference struct {
	place           **avroType
	namespace, name string
}

func qualify(namespace, name string) string {
	if namespace == "" || strings.Contains(name, ".") {
		return strings.TrimPrefix(name, ".")
	}
	return namespace + "." + name
}

// convert stores the type of a JSON value in place, or notes the place if the type is not defined yet.
func (l *avroLinker) convert(place **avroType, node any, namespace string, depth int) (err error) {
	if depth > maxSchemaDepth {
		return errors.New("it is nested too deeply")
	}
	object, isObject := node.(map[string]any)
	if isObject {
		node = object["type"]
	}
	kind, _ := node.(string)
	parts, isUnion := node.([]any)
	t := &avroType{kind: kind}
	switch {
	case isUnion:
		t.kind = "union"
	case kind == "" && isObject:
		return l.convert(place, node, namespace, depth+1)
	case kind == "":
		return errors.New("a type is missing")
	case isObject && kind == "array":
		parts = []any{object["items"]}
	case isObject && kind == "map":
		parts = []any{object["values"]}
	case isObject && (kind == "record" || kind == "error" || kind == "enum" || kind == "fixed"):
		if namespace, err = l.define(t, object, namespace); err != nil {
			return err
		}
		if parts, err = t.readMembers(object); err != nil {
			return err
		}
	case !isAvroPrimitive(kind):
		if *place = l.named[qualify(namespace, kind)]; *place == nil {
			l.references = append(l.references, avroReference{place, namespace, kind})
		}
		return nil
	}
	t.readLogicalType(object)
	*place, t.parts = t, make([]*avroType, len(parts))
	for i, part := range parts {
		if err := l.convert(&t.parts[i], part, namespace, depth+1); err != nil {
			return err
		}
	}
	return nil
}

// define registers a named type, and returns the namespace of the types within it.
func (l *avroLinker) define(t *avroType, object map[string]any, namespace string) (string, error) {
	if own, ok := object["namespace"].(string); ok {
		namespace = own
	}
	name, _ := object["name"].(string)
	if name = qualify(namespace, name); len(name) > maxNameBytes {
		return "", fmt.Errorf("the name %.64q has more than %d bytes", name, maxNameBytes)
	}
	l.named[name] = t
	return name[:max(0, strings.LastIndex(name, "."))], nil
}

// readMembers reads the size, the symbols or the fields of a named type, and returns the types of the fields.
func (t *avroType) readMembers(object map[string]any) (types []any, err error) {
	symbols, hasSymbols := object["symbols"].([]any)
	fields, hasFields := object["fields"].([]any)
	switch {
	case t.kind == "fixed" && wholeNumber(object["size"]) >= 0:
		t.size = wholeNumber(object["size"])
	case t.kind == "enum" && hasSymbols:
		for _, symbol := range symbols {
			t.names = append(t.names, fmt.Sprint(symbol))
		}
	case (t.kind == "record" || t.kind == "error") && hasFields:
		t.kind = "record"
		for _, f := range fields {
			field, _ := f.(map[string]any)
			name, _ := field["name"].(string)
			t.names, types = append(t.names, name), append(types, field["type"])
		}
	default:
		return nil, fmt.Errorf("the %s %.64q lacks its fields, symbols or size", t.kind, fmt.Sprint(object["name"]))
	}
	return types, nil
}

// wholeNumber returns a negative number for anything else.
func wholeNumber(node any) int {
	n, err := strconv.ParseInt(fmt.Sprint(node), 10, 32)
	if err != nil {
		return -1
	}
	return int(n)
}

// readLogicalType ignores one that is unknown or invalid, as the specification requires.
func (t *avroType) readLogicalType(object map[string]any) {
	logical, _ := object["logicalType"].(string)
	valid := false
	switch logical {
	case "decimal":
		if scale := object["scale"]; scale != nil {
			t.scale = wholeNumber(scale)
		}
		precision := wholeNumber(object["precision"])
		fits := t.kind == "bytes" || t.kind == "fixed" && float64(precision) <= math.Log10(2)*float64(8*t.size-1)
		valid = fits && precision > 0 && t.scale >= 0 && t.scale <= precision
	case "big-decimal":
		valid = t.kind == "bytes"
	case "uuid":
		valid = t.kind == "fixed"
	case "date", "time-millis":
		valid = t.kind == "int"
	case "time-micros", "timestamp-millis", "timestamp-micros", "timestamp-nanos", "local-timestamp-millis", "local-timestamp-micros", "local-timestamp-nanos":
		valid = t.kind == "long"
	}
	if valid {
		t.logical = logical
	}
}

func isAvroPrimitive(name string) bool {
	switch name {
	case "null", "boolean", "int", "long", "float", "double", "bytes", "string":
		return true
	}
	return false
}
