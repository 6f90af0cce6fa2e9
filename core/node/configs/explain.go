package configs

import (
	"fmt"
	"strings"
)

// Entry describes one key.
type Entry struct {
	Key     string `json:"key"     yaml:"key"`
	Value   string `json:"value"   yaml:"value"`  // as it would appear in the file
	Origin  string `json:"origin"  yaml:"origin"` // "default", "file:line", "environment variable X", "flag --x", "derived"
	Meaning string `json:"meaning" yaml:"meaning"`
}

// Explain returns every key with its value, origin and meaning, in file order.
// Values that were left empty and are derived from other keys are shown as they will
// be used. Errors are the same as for Load. Secret options are not masked.
func Explain(src Source) ([]Entry, error) {
	cfg, err := Load(src)
	if err != nil {
		return nil, err
	}
	return Entries(src, cfg), nil
}

// Entries is like Explain, for a configuration that has been loaded from src.
func Entries(src Source, cfg Config) []Entry {
	defaults := flatten(src.defaults()).layer()
	var entries []Entry
	for _, s := range flatten(cfg) {
		e := Entry{Key: s.key, Value: text(s.value), Meaning: s.doc, Origin: "default"}
		if o, ok := cfg.Origins[s.key]; ok {
			e.Origin = o.String()
		} else if d, ok := defaults[s.key]; !ok || text(d) != e.Value {
			e.Origin = "derived"
		}
		entries = append(entries, e)
	}
	return entries
}

// File returns quorate.yaml: every key with its default and what it means.
func File() string {
	var b strings.Builder
	b.WriteString("# Every setting with its default. A config file needs only those that differ.\n")
	b.WriteString("# As an environment variable, consensus/timing/heartbeat is QUORATE_CONSENSUS__TIMING__HEARTBEAT.\n")
	values := flatten(Default()).layer()
	for _, name := range schema.names {
		n := schema.children[name]
		fmt.Fprintf(&b, "\n# %s\n", n.doc)
		write(&b, n, name, name, "", values)
	}
	return b.String()
}

// write adds the lines of one key.
func write(b *strings.Builder, n *node, name, key, indent string, values layer) {
	switch n.kind {
	case section:
		fmt.Fprintf(b, "%s%s:\n", indent, name)
		for _, child := range n.names {
			if n.children[child].hidden {
				continue
			}
			if n.children[child].kind == section {
				fmt.Fprintf(b, "%s  # %s\n", indent, n.children[child].doc)
			}
			write(b, n.children[child], child, join(key, child), indent+"  ", values)
		}
	case records:
		fmt.Fprintf(b, "%s%s:\n", indent, name)
		for i, child := range n.elem.names {
			start := indent + "    "
			if i == 0 {
				start = indent + "  - "
			}
			var item strings.Builder
			write(&item, n.elem.children[child], child, key+"/0/"+child, indent+"    ", values)
			b.WriteString(start + strings.TrimPrefix(item.String(), indent+"    "))
		}
	case dictionary:
		fmt.Fprintf(b, "%s%s: {} # %s\n", indent, name, n.doc)
	case leaf, free:
		if key == authorizerKey { // a copy of this file must not pass for a decision against ACLs
			indent += "# "
		}
		fmt.Fprintf(b, "%s%s: %s # %s\n", indent, name, text(values[key]), n.doc)
	}
}
