package configs

import (
	"fmt"
	"strings"

	"github.com/quorate/quorate/core/parse"
)

// Origin is where a value comes from.
type Origin struct {
	File         string // empty if it is not from the file
	Line, Column int
	Name         string // such as "environment variable X" or "flag --x"
	Translated   bool   // from a variable of the apache/kafka image
	Unterminated bool   // on the last line of the file, which has no line break
}

// String returns "file:line", the variable or flag, or "default".
func (o Origin) String() string {
	switch {
	case o.File != "":
		return fmt.Sprintf("%s:%d", o.File, o.Line)
	case o.Name != "":
		return o.Name
	default:
		return "default"
	}
}

// layer maps the leaf keys that one source sets to their values.
type layer map[string]any

// loader reads the sources in order and collects their problems.
type loader struct {
	src      Source
	problems Problems
	origins  map[string]Origin // where each value was set
	sections map[string]Origin // positions of sections and lists in the file
	blank    bool              // the file is empty, without even a comment

	lineBreaks    int // in the file
	valueWarnings []string

	// advertised holds the keys of advertised addresses that were set explicitly, before defaults are
	// filled in.
	advertised map[string]bool

	// valueProblems is the number of problems that concern a single value.
	valueProblems int
	// partialTLS holds the keys of TLS sections that name only some of their files.
	partialTLS []string
}

// complain adds a problem with a key, at its origin. message does not include the key.
func (l *loader) complain(key string, at Origin, message string) {
	l.add(key, at, key+": "+message)
}

func (l *loader) add(key string, at Origin, message string) {
	p := Problem{Key: key, Message: message, Source: at.Name}
	if at.File != "" {
		p.Line, p.Column = at.Line, at.Column
	}
	l.problems.List = append(l.problems.List, p)
}

// unknown reports that key does not exist.
func (l *loader) unknown(key string, at Origin, show func(key string) string) {
	message := fmt.Sprintf("unknown key %q", show(key))
	if guess := nearestKey(key); guess != "" {
		message += fmt.Sprintf("; did you mean %q?", show(guess))
	}
	l.add(key, at, message)
}

// set checks a value that came as text, and puts it into the layer.
func (l *loader) set(into layer, n *node, key, text string, at Origin) {
	if strings.HasSuffix(key, "/external/args") {
		l.setArguments(into, key, text, at)
		return
	}
	if n.value.isPath() {
		text = l.readPath(key, text)
	}
	if n.value.setting != nil {
		text = l.fitSetting(key, *n.value.setting, text)
	}
	v, err := n.value.parse(text)
	if err == nil && (n.value.kind == "int" || n.value.kind == "size") {
		err = l.checkDot(key, text)
	}
	if err != nil {
		l.complain(key, at, err.Error())
		return
	}
	into[key] = v
	l.origins[key] = at
}

// checkDot warns of a whole number such as 600.000, which is read as 600. It refuses one that would delete data.
func (l *loader) checkDot(key, text string) error {
	err := parse.CheckDot(text)
	if err == nil || parse.LimitsData(strings.TrimPrefix(key, "kafka/")) {
		return err
	}
	l.valueWarnings = append(l.valueWarnings, fmt.Sprintf("%s: %v; the dot is taken as a decimal point", key, err))
	return nil
}

// below reports whether a key is prefix or lies under it.
func below(key, prefix string) bool {
	return key == prefix || strings.HasPrefix(key, prefix+"/")
}

// place returns the position at which to report a key: its own, or that of the nearest enclosing
// section or list item that has one.
func (l *loader) place(key string) Origin {
	for {
		if o, ok := l.origins[key]; ok {
			return o
		}
		if o, ok := l.sections[key]; ok {
			return o
		}
		i := strings.LastIndex(key, "/")
		if i < 0 {
			return Origin{}
		}
		key = key[:i]
	}
}
