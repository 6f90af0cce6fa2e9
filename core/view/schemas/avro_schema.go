package schemas

import (
	"fmt"
	"strings"

	"github.com/twmb/avro"
)

// avroType is a type of a parsed schema, with what decoding needs and every name resolved.
type avroType struct {
	kind, logical string
	size, scale   int
	names         []string    // of a record's fields, or an enum's symbols
	parts         []*avroType // a record's fields, a union's branches, or the elements of an array or a map
}

// compileAvro parses the sources, of which the last is the schema and the others are its references.
func compileAvro(sources []source) (*schema, error) {
	var known avro.SchemaCache
	var parsed *avro.Schema
	for _, s := range sources {
		var err error
		// Registries differ in which names they accept, and names do not affect decoding.
		if parsed, err = known.Parse(s.text, avro.WithLaxNames(func(string) error { return nil })); err != nil {
			return nil, s.explain(err)
		}
	}
	l := avroLinker{named: map[string]*avroType{}}
	var root *avroType
	l.convert(&root, parsed.Root(), "")
	for _, r := range l.references {
		if *r.place = l.named[qualify(r.namespace, r.name)]; *r.place == nil {
			*r.place = l.named[strings.TrimPrefix(r.name, ".")]
		}
		if *r.place == nil {
			return nil, fmt.Errorf("the type %.64q is not defined", r.name)
		}
	}
	return &schema{kind: "Avro", write: func(out *text, f frame) { writeAvro(out, root, f.payload) }}, nil
}

// avroLinker collects the named types, and the places that refer to them.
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

// convert stores the type of n in place, unless n only names a type. The parser has limited the depth.
func (l *avroLinker) convert(place **avroType, n *avro.SchemaNode, namespace string) {
	t := &avroType{kind: n.Type, size: n.Size, scale: n.Scale, names: n.Symbols}
	if n.OkLogicalType() {
		t.logical = n.LogicalType
	}
	var parts []*avro.SchemaNode
	switch {
	case n.Type == "record" || n.Type == "error":
		t.kind, t.names = "record", nil
		for i := range n.Fields {
			t.names, parts = append(t.names, n.Fields[i].Name), append(parts, &n.Fields[i].Type)
		}
		fallthrough
	case n.Type == "enum" || n.Type == "fixed":
		name := qualify(n.Namespace, n.Name)
		l.named[name], namespace = t, name[:max(0, strings.LastIndex(name, "."))]
	case n.Type == "array" && n.Items != nil:
		parts = append(parts, n.Items)
	case n.Type == "map" && n.Values != nil:
		parts = append(parts, n.Values)
	case n.Type == "union" && n.Branches != nil:
		for i := range n.Branches {
			parts = append(parts, &n.Branches[i])
		}
	case !isAvroPrimitive(n.Type):
		l.references = append(l.references, avroReference{place, namespace, n.Type})
		return
	}
	*place, t.parts = t, make([]*avroType, len(parts))
	for i, part := range parts {
		l.convert(&t.parts[i], part, namespace)
	}
}

func isAvroPrimitive(name string) bool {
	switch name {
	case "null", "boolean", "int", "long", "float", "double", "bytes", "string":
		return true
	}
	return false
}
