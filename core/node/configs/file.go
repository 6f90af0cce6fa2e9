package configs

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"regexp"
	"strconv"
	"strings"
	"syscall"

	"go.yaml.in/yaml/v3"

	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/parse"
)

// maxFileBytes bounds a config file.
const maxFileBytes = parse.MaxYAMLBytes

// readFile returns what the file sets. lists are the keys of the lists in it: they
// replace the default lists entirely.
func (l *loader) readFile() (settings layer, lists []string) {
	settings = make(layer)
	root := l.parseFile()
	if root == nil {
		return settings, nil
	}
	w := walker{loader: l, into: settings}
	w.walk(schema, "", root)
	return settings, w.lists
}

// parseFile returns the root of the YAML document, or nil if there is none.
func (l *loader) parseFile() *yaml.Node {
	f, err := os.Open(l.src.Path)
	if err != nil {
		l.add("", Origin{}, "cannot be read: "+reason(err))
		return nil
	}
	defer f.Close()
	content, err := io.ReadAll(io.LimitReader(parse.TextReader(f), maxFileBytes+1))
	switch {
	case errors.Is(err, syscall.EISDIR):
		l.add("", Origin{}, "is a directory: name the config file in it")
		return nil
	case err != nil:
		l.add("", Origin{}, "cannot be read: "+reason(err))
		return nil
	case len(content) > maxFileBytes:
		l.add("", Origin{}, fmt.Sprintf("is larger than %d bytes, and cannot be a config file", maxFileBytes))
		return nil
	}
	l.blank = len(bytes.TrimSpace(content)) == 0
	l.lineBreaks = bytes.Count(content, []byte("\n"))
	root, problem := parse.YAML(content)
	if problem != nil {
		problem = withoutSecret(problem, content)
		l.add("", Origin{File: l.src.Path, Line: problem.Line, Column: problem.Column}, problem.Message)
	}
	return root
}

var unknownAnchor = regexp.MustCompile(`unknown anchor '(.*)'`)

// withoutSecret gives the line of an unknown alias instead of its name, if it may be a secret option or variable that begins with *.
func withoutSecret(p *parse.Problem, content []byte) *parse.Problem {
	name := unknownAnchor.FindStringSubmatch(p.Message)
	if name == nil {
		return p
	}
	before, _, _ := strings.Cut(string(content), "*"+name[1])
	if !strings.Contains(before, "options") && !strings.Contains(before, "env") {
		return p
	}
	return &parse.Problem{Line: 1 + strings.Count(before, "\n"), Column: 1, Message: "is not YAML: unknown anchor; put a value that begins with * in quotes"}
}

// reason returns an error's cause without the path, which the caller already reports.
func reason(err error) string {
	if p, ok := errors.AsType[*os.PathError](err); ok {
		return p.Err.Error()
	}
	return err.Error()
}

// walker traverses a file's YAML nodes, guided by the schema.
type walker struct {
	*loader
	expander
	into  layer
	lists []string
}

func (w *walker) origin(n *yaml.Node) Origin {
	return Origin{File: w.src.Path, Line: n.Line, Column: n.Column, Unterminated: n.Line > w.lineBreaks}
}

func (w *walker) walk(s *node, key string, n *yaml.Node) {
	n = target(n)
	if n.Kind == yaml.ScalarNode && n.Tag == "!!null" {
		return // "tls:" with no value: not set
	}
	switch s.kind {
	case section, dictionary:
		w.mapping(s, key, n)
	case records:
		w.sequence(s, key, n)
	case free:
		v, err := w.tree(n)
		if err != nil {
			w.complain(key, w.origin(n), err.Error())
			return
		}
		w.into[key], w.origins[key] = v, w.origin(n)
	case leaf:
		w.leaf(s, key, n)
	}
}

func (w *walker) mapping(s *node, key string, n *yaml.Node) {
	if n.Kind != yaml.MappingNode {
		w.add(key, w.origin(n), strings.TrimPrefix(key+": must have keys and values, one per line", ": "))
		return
	}
	entries, err := w.entries(n)
	if err != nil {
		w.add(key, w.origin(n), strings.TrimPrefix(key+": "+err.Error(), ": "))
		return
	}
	seen := make(map[string]bool)
	for _, e := range entries {
		name, isID := e.name.Value, true
		if s.numbered {
			name, isID = nodeID(name)
		}
		path, at := join(key, name), w.origin(e.name)
		child := s.child(name)
		switch {
		case seen[name] && e.merged: // the mapping's own key wins
		case seen[name]:
			w.complain(path, at, "is set twice")
		case child == nil:
			w.unknown(path, at, func(k string) string { return k })
		case s.kind == dictionary && strings.Contains(name, "/"):
			w.complain(path, at, "a name must not have a slash")
		case !isID:
			w.complain(path, at, fmt.Sprintf("%q is not a node id (1, 2, 3 and so on)", name))
		default:
			w.sections[path] = at
			w.walk(child, path, e.value)
		}
		seen[name] = true
	}
}

// nodeID normalizes a node id for use in keys: 01 becomes 1. Other text is returned unchanged, with ok false.
func nodeID(text string) (id string, ok bool) {
	i, ok := integer(strings.TrimSpace(text))
	if !ok || i <= 0 || i > math.MaxInt32 {
		return text, false
	}
	return strconv.FormatInt(i, 10), true
}

func (w *walker) sequence(s *node, key string, n *yaml.Node) {
	if n.Kind != yaml.SequenceNode {
		w.complain(key, w.origin(n), "must be a list (each item begins with a dash)")
		return
	}
	w.lists = append(w.lists, key)
	for i, item := range n.Content {
		path := join(key, strconv.Itoa(i))
		w.sections[path] = w.origin(item)
		w.walk(s.elem, path, item)
	}
}

func (w *walker) leaf(s *node, key string, n *yaml.Node) {
	kafkaList := s.value.setting != nil && s.value.setting.Type == settings.List
	separator := ","
	if key == "kafka/super.users" {
		kafkaList, separator = true, ";"
	}
	switch {
	case n.Kind == yaml.ScalarNode:
		w.set(w.into, s, key, n.Value, w.origin(n))
	case s.value.kind != "list" && !kafkaList:
		w.complain(key, w.origin(n), "must be a single value")
	case n.Kind != yaml.SequenceNode:
		w.complain(key, w.origin(n), "must be a list, [a, b]")
	default:
		list, ok := w.items(key, n)
		switch {
		case !ok:
		case kafkaList: // Kafka keeps them in one string
			w.set(w.into, s, key, strings.Join(list, separator), w.origin(n))
		default:
			w.into[key], w.origins[key] = list, w.origin(n)
		}
	}
}

// items returns the scalars in a list; ok is false if it contains anything else.
func (w *walker) items(key string, n *yaml.Node) (list []string, ok bool) {
	list = make([]string, 0, len(n.Content))
	for _, item := range n.Content {
		if item = target(item); item.Kind != yaml.ScalarNode {
			w.complain(key, w.origin(item), "must be a list of single values")
			return nil, false
		}
		list = append(list, item.Value)
	}
	return list, true
}
