package configs

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
)

// Problem is a single configuration error.
type Problem struct {
	// Line and Column are the 1-based position in the file; zero if it is not in the file.
	Line, Column int
	// Source is its origin outside the file: "environment variable X", "flag --y"; or empty.
	Source string
	Key    string
	// Message is a sentence that begins with the key.
	Message string
}

// Problem returns a problem that was found after Load, positioned where the key or its enclosing
// section was set. message does not include the key.
func (c *Config) Problem(key, message string) Problem {
	p := Problem{Key: key, Message: key + ": " + message}
	at, ok := c.Origins[key]
	for section := key; !ok && section != ""; section, _ = split(section) {
		for _, set := range slices.Sorted(maps.Keys(c.Origins)) { // a section takes the position of its first value
			if below(set, section) {
				at, ok = c.Origins[set], true
				break
			}
		}
	}
	p.Source = at.Name
	if at.File != "" {
		p.Line, p.Column = at.Line, at.Column
	}
	return p
}

// Problems is everything that is wrong with a configuration. Its text is meant to be shown to the
// operator verbatim.
type Problems struct {
	File string // as it was given; empty if there is none
	List []Problem
}

// Error returns a headline, a line for each problem, and what to do next.
func (p *Problems) Error() string {
	var b strings.Builder
	name := cmp.Or(p.name(), "configuration")
	noun := "problems"
	if len(p.List) == 1 {
		noun = "problem"
	}
	fmt.Fprintf(&b, "%s: %d %s\n", name, len(p.List), noun)
	for _, line := range p.Lines() {
		b.WriteString(line + "\n")
	}
	b.WriteString("nothing was started")
	if p.File != "" {
		fmt.Fprintf(&b, "; check again with: quorate config validate %s", p.File)
	}
	return b.String()
}

// Lines returns each problem with its position.
func (p *Problems) Lines() []string {
	name := cmp.Or(p.name(), "configuration")
	lines := make([]string, len(p.List))
	for i, q := range p.List {
		switch {
		case q.Source != "":
			lines[i] = fmt.Sprintf("%s: %s", q.Source, q.Message)
		case q.Line > 0:
			lines[i] = fmt.Sprintf("%s:%d:%d: %s", name, q.Line, q.Column, q.Message)
		default:
			lines[i] = fmt.Sprintf("%s: %s", name, q.Message)
		}
	}
	return lines
}

// name returns the file name for error lines, in a form that editors can open.
func (p *Problems) name() string {
	if p.File == "" {
		return ""
	}
	return filepath.Clean(p.File)
}

// sorted puts the config file's problems first, ordered by position.
func (p *Problems) sorted() *Problems {
	slices.SortStableFunc(p.List, func(a, b Problem) int {
		return cmp.Or(
			strings.Compare(a.Source, b.Source),
			cmp.Compare(a.Line, b.Line),
			cmp.Compare(a.Column, b.Column),
		)
	})
	return p
}
