package records

import (
	"fmt"
	"slices"
	"time"
)

// test is a condition or a part of one.
type test interface {
	// find returns a field that makes the test hold.
	find(document) (field, bool)
}

// allOf and someOf are tests that are joined by and, and by or.
type (
	allOf  []test
	someOf []test
)

func (all allOf) find(d document) (first field, ok bool) {
	for i, t := range all {
		f, ok := t.find(d)
		if !ok {
			return field{}, false
		}
		if i == 0 {
			first = f
		}
	}
	return first, true
}

func (some someOf) find(d document) (field, bool) {
	for _, t := range some {
		if f, ok := t.find(d); ok {
			return f, true
		}
	}
	return field{}, false
}

// ConditionError is returned for a condition that is malformed or ambiguous.
type ConditionError struct {
	Text     string
	Position int    // in characters, from 1
	Why      string // ends with an example
	// Likely reports that the literal reading is an ordinary thing to ask for, so that a doubt only warns.
	Likely bool
}

func (e *ConditionError) Error() string {
	return fmt.Sprintf("%q is not a condition that can be applied: at position %d, %s", e.Text, e.Position, e.Why)
}

// Warning is the text for a search that goes on.
func (e *ConditionError) Warning() string {
	return fmt.Sprintf("%q is taken literally, but at position %d, %s", e.Text, e.Position, e.Why)
}

// condition tests the fields of a JSON text.
type condition struct {
	test        test
	ambiguities []*ambiguity
	times       []time.Time // the operands that are times
	unseen      [][]string  // the paths that no document has had
	// err is set once a field could not be compared with its operand.
	err error
}

// find is a finder. It locates a field that meets the condition, with its name.
func (c *condition) find(b []byte) (at, length int) {
	d, ok := documentOf(b)
	if !ok {
		return -1, 0
	}
	for _, a := range c.ambiguities {
		a.observe(d)
	}
	c.unseen = slices.DeleteFunc(c.unseen, d.has)
	f, ok := c.test.find(d)
	if !ok || c.err != nil {
		return -1, 0
	}
	return f.start, f.to - f.start
}
