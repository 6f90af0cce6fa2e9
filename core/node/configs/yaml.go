package configs

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

// maxExpanded limits the size of a file after its aliases and merge keys are expanded.
const maxExpanded = 20_000

// expander follows aliases and merge keys through the nodes of one file.
type expander struct {
	added int                 // mappings, lists and values so far
	open  map[*yaml.Node]bool // nodes being expanded
}

// enter begins to expand a node; leave ends it.
func (x *expander) enter(n *yaml.Node) error {
	if x.open[n] {
		return errors.New("an alias refers to a value that contains it")
	}
	if x.added += 1 + len(n.Content); x.added > maxExpanded {
		return fmt.Errorf("its aliases add up to more than %d values", maxExpanded)
	}
	if x.open == nil {
		x.open = make(map[*yaml.Node]bool)
	}
	x.open[n] = true
	return nil
}

func (x *expander) leave(n *yaml.Node) { delete(x.open, n) }

// entry is a key of a mapping and its value.
type entry struct {
	name, value *yaml.Node
	merged      bool // from a merge key; the mapping's own keys take precedence
}

// entries returns the keys of a mapping in order, followed by those from its merge keys (<<: *name). Merge keys come
// from YAML 1.1, but anchors are of little use without them.
func (x *expander) entries(n *yaml.Node) ([]entry, error) {
	if err := x.enter(n); err != nil {
		return nil, err
	}
	defer x.leave(n)
	var own, merged []entry
	for i := 0; i+1 < len(n.Content); i += 2 {
		name, value := n.Content[i], n.Content[i+1]
		if !isMerge(name) {
			own = append(own, entry{name: name, value: value})
			continue
		}
		more, err := x.merge(value)
		if err != nil {
			return nil, err
		}
		merged = append(merged, more...)
	}
	return append(own, merged...), nil
}

func isMerge(name *yaml.Node) bool {
	return name.Kind == yaml.ScalarNode && name.ShortTag() == "!!merge"
}

// merge returns the entries of the mapping or mappings that a merge key refers to. For each key, the first mapping that
// has it wins.
func (x *expander) merge(n *yaml.Node) ([]entry, error) {
	from := []*yaml.Node{target(n)}
	if from[0].Kind == yaml.SequenceNode {
		from = from[0].Content
	}
	var all []entry
	for _, n := range from {
		if n = target(n); n.Kind != yaml.MappingNode {
			return nil, errors.New("a merge key needs an anchored mapping, as in <<: *name")
		}
		more, err := x.entries(n)
		if err != nil {
			return nil, err
		}
		for _, e := range more {
			all = append(all, entry{name: e.name, value: e.value, merged: true})
		}
	}
	return all, nil
}

// target resolves an alias, and returns any other node unchanged.
func target(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		return n.Alias
	}
	return n
}

// tree converts a node without a schema to JSON-compatible maps, lists and scalars.
func (x *expander) tree(n *yaml.Node) (any, error) {
	switch n = target(n); n.Kind {
	case yaml.MappingNode:
		return x.dictionary(n)
	case yaml.SequenceNode:
		if err := x.enter(n); err != nil {
			return nil, err
		}
		defer x.leave(n)
		list := make([]any, 0, len(n.Content))
		for _, item := range n.Content {
			v, err := x.tree(item)
			if err != nil {
				return nil, err
			}
			list = append(list, v)
		}
		return list, nil
	default:
		return scalar(n)
	}
}

// parseTree parses YAML text and converts it as tree does.
func parseTree(text string) (any, error) {
	var doc yaml.Node
	if err := yaml.Unmarshal([]byte(text), &doc); err != nil {
		return nil, err
	}
	if doc.Kind == 0 {
		return nil, nil
	}
	return new(expander).tree(doc.Content[0])
}

func (x *expander) dictionary(n *yaml.Node) (any, error) {
	entries, err := x.entries(n)
	if err != nil {
		return nil, err
	}
	if err := x.enter(n); err != nil { // again, to detect cycles through the values
		return nil, err
	}
	defer x.leave(n)
	all := make(map[string]any, len(entries))
	for _, e := range entries {
		if _, exists := all[e.name.Value]; exists {
			if e.merged {
				continue
			}
			return nil, fmt.Errorf("%q is set twice", e.name.Value)
		}
		if all[e.name.Value], err = x.tree(e.value); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// scalar returns a single value. A quoted value is text.
func scalar(n *yaml.Node) (any, error) {
	const quoted = yaml.DoubleQuotedStyle | yaml.SingleQuotedStyle | yaml.LiteralStyle | yaml.FoldedStyle
	switch tag := n.ShortTag(); {
	case n.Style&yaml.TaggedStyle == 0 && n.Style&quoted == 0, tag == "!!int", tag == "!!float", tag == "!!bool":
		return plain(n.Value)
	case n.Style&yaml.TaggedStyle == 0, tag == "!!str":
		return n.Value, nil
	default:
		var v any
		err := n.Decode(&v)
		return v, err
	}
}

// plain resolves unquoted text by YAML 1.2's core schema, which the keys with a schema follow too: 010 is ten, and yes
// is a string.
func plain(text string) (any, error) {
	switch text {
	case "", "~", "null", "Null", "NULL":
		return nil, nil
	}
	if on, ok := boolean(text); ok {
		return on, nil
	}
	if i, ok := integer(text); ok {
		return int(i), nil
	}
	if u, err := strconv.ParseUint(text, 10, 64); err == nil {
		return u, nil // too large for an int64
	}
	if infinite.MatchString(text) {
		return nil, fmt.Errorf("%s cannot be passed to a backend", text)
	}
	if fraction.MatchString(text) {
		if f, err := strconv.ParseFloat(text, 64); err == nil {
			return f, nil
		}
	}
	return text, nil
}

// boolean parses the six spellings of the core schema.
func boolean(text string) (on, ok bool) {
	switch text {
	case "true", "True", "TRUE":
		return true, true
	case "false", "False", "FALSE":
		return false, true
	}
	return false, false
}

var (
	decimal  = regexp.MustCompile(`^[-+]?[0-9]+(_[0-9]+)*$`)
	based    = regexp.MustCompile(`^[-+]?0[xob]`)
	fraction = regexp.MustCompile(`^[-+]?(\.[0-9]+|[0-9]+(\.[0-9]*)?)([eE][-+]?[0-9]+)?$`)
	infinite = regexp.MustCompile(`^([-+]?\.(inf|Inf|INF)|\.(nan|NaN|NAN))$`)
)

// maxExact is the bound below which a floating-point number represents every integer exactly.
const maxExact = 1 << 53

// integer reads a whole number: 010 is ten, 0x1F and 0o17 are as in the core schema, and digits may
// be grouped as in 67_108_864. It also accepts 6.7108864e+07, as templates write it.
func integer(text string) (int64, bool) {
	if based.MatchString(text) {
		i, err := strconv.ParseInt(text, 0, 64)
		return i, err == nil
	}
	if decimal.MatchString(text) {
		i, err := strconv.ParseInt(strings.ReplaceAll(text, "_", ""), 10, 64)
		return i, err == nil
	}
	if !fraction.MatchString(text) {
		return 0, false
	}
	f, err := strconv.ParseFloat(text, 64)
	return int64(f), err == nil && f == math.Trunc(f) && math.Abs(f) <= maxExact
}
