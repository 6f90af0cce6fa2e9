package records

import (
	"slices"
	"strings"
)

// ambiguity is a part of a condition that has a second reading. title = Trick or Treat is one value, and
// status = paid or open is not, but only the records tell them apart. The part is taken literally, and the condition is
// in doubt while some record has suggested the other reading and none has fitted the literal one.
type ambiguity struct {
	literal, other     test
	err                *ConditionError
	settled, suggested bool
}

func (a *ambiguity) observe(d document) {
	if !a.settled {
		_, a.settled = a.literal.find(d)
	}
	if !a.settled && !a.suggested {
		_, a.suggested = a.other.find(d)
	}
}

// eachSeen holds once each of its tests has held for some record.
type eachSeen struct{ unseen []test }

func (e *eachSeen) find(d document) (field, bool) {
	e.unseen = slices.DeleteFunc(e.unseen, func(t test) bool {
		_, ok := t.find(d)
		return ok
	})
	return field{}, len(e.unseen) == 0
}

// ofType holds if a field is a number or a boolean, or with text set, a string.
type ofType struct {
	path []string
	text bool
}

func (t ofType) find(d document) (field, bool) {
	for f := range d.at(t.path, true) {
		if first := d.value(f)[0]; t.text == (first == '"') && !strings.ContainsRune("n{[", rune(first)) {
			return f, true
		}
	}
	return field{}, false
}

// suspectType notes a value that can equal only a string, in case the field never holds one.
func (p *conditionParser) suspectType(c *comparison, rest string) {
	typed := c.number != nil || c.time != nil || !c.quoted && slices.Contains([]string{"true", "false", "null"}, strings.ToLower(c.text))
	if typed || c.text == "" || c.operator != "=" && c.operator != "!=" {
		return
	}
	err := p.errorAt(rest, "the value is a string, and the field holds numbers or booleans; write those bare, as in total = 150 or paid = true")
	err.Likely = c.quoted || !strings.ContainsAny(c.text[:1], digits) // total != unknown, but not total != 150 EUR
	p.result.ambiguities = append(p.result.ambiguities, &ambiguity{literal: ofType{c.path, true}, other: ofType{c.path, false}, err: err})
}

// asPattern returns what suggests that a value is meant as a wildcard, an SQL pattern or a regular expression, or nil.
func asPattern(c *comparison) test {
	parts := patterns().wildcard.Split(c.text, -1)
	var all allOf
	for _, part := range parts {
		if part != "" {
			all = append(all, probe(&comparison{path: c.path, operator: "~"}, part))
		}
	}
	if len(parts) == 1 || all == nil || parseNumber([]byte(strings.TrimRight(c.text, " %$"))) != nil { // 50% is no pattern
		return nil
	}
	return all
}

// asList returns what suggests that a value is meant as a list or a pattern, or nil.
func asList(c *comparison) test {
	var items []test
	for item := range strings.FieldsFuncSeq(c.text, func(r rune) bool { return r == ',' || r == '|' }) {
		items = append(items, probe(c, strings.Trim(item, ` '"()[]`)))
	}
	switch {
	case c.orders(), c.operator == "~" && strings.ContainsAny(c.text, ", "):
	case len(items) > 1 && (strings.Contains(c.text, "|") || strings.ContainsAny(c.text[:1], "([")):
		return someOf(items)
	case len(items) > 1: // Smith, John may well stand beside Smith
		return &eachSeen{items}
	default:
		return asPattern(c)
	}
	return nil
}

const quoteCharacters = `'"’´»«›‹\`

const joinExample = "as in status = 'paid' or status = 'open'"

// probe returns a test for a value in the field of c. It refuses nothing.
func probe(c *comparison, text string) test {
	quiet, operator := comparison{path: c.path, now: c.now, refuse: func(string) {}}, "="
	if c.operator == "~" {
		operator = "~"
	}
	return quiet.with(operator, strings.TrimSpace(text))
}

// existing returns a test for each text that is a path.
func existing(texts []string) (tests []test) {
	for _, text := range texts {
		if path, rest := readPath(text); path != nil && rest == "" {
			tests = append(tests, &comparison{path: path})
		}
	}
	return tests
}

// unquoted returns the test for a comparison whose value has no quotes and begins at rest, and notes its other readings.
func (p *conditionParser) unquoted(c *comparison, rest string) test {
	note := func(offset int, other test, likely bool) {
		err := p.errorAt(rest[offset:], "it is unclear whether this is one exact value; put that in quotes, use ~ for a part, or join whole comparisons, "+joinExample)
		err.Likely = likely
		p.result.ambiguities = append(p.result.ambiguities, &ambiguity{literal: probe(c, c.text), other: other, err: err})
	}
	suspect := func(offset int, other test) { note(offset, other, false) }
	warn := func(offset int, other test) { note(offset, other, true) }
	if word, negated, ok := strings.Cut(c.text, " "); ok && strings.EqualFold(word, "not") {
		warn(0, probe(c, strings.Trim(negated, quoteCharacters))) // status = not found
	}
	if bare := strings.Trim(c.text, quoteCharacters+"()[];"); bare != c.text && c.operator != "~" {
		suspect(0, probe(c, bare))
	}
	joiner := patterns().joiner.FindStringIndex(c.text)
	at := joiner
	if at == nil {
		at = patterns().unjoined.FindStringIndex(c.text)
	}
	if at == nil {
		if other := asList(c); other != nil {
			suspect(0, other)
		}
		return c
	}
	head, parts := probe(c, c.text[:at[0]]), patterns().joiner.Split(c.text, -1)
	fields, mentioned := existing(parts[1:]), someOf(existing(patterns().word.FindAllString(c.text[at[0]:], maxSteps)))
	var values []test
	for _, part := range parts {
		if part != "" {
			values = append(values, probe(c, strings.Trim(part, quoteCharacters)))
		}
	}
	hasOr := slices.ContainsFunc(patterns().joiner.FindAllString(c.text, -1), isOr)
	if c.operator == "~" && joiner != nil && !hasOr { // text ~ disk and full
		warn(at[0], allOf(values))
	}
	switch {
	case slices.ContainsFunc(parts[1:], patterns().sql.MatchString): // status = paid and not coupon
		suspect(at[0], append(mentioned, head))
	case c.operator == "~" && hasOr && slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(part, " ") }): // no such file or directory
		warn(at[0], someOf(values))
	case joiner != nil && (hasOr || c.operator == "!=" || c.orders()):
		suspect(at[0], append(mentioned, values...))
	case joiner != nil && len(fields) == len(parts)-1: // status = paid and coupon: no record fits both readings
		return someOf{c, append(allOf{head}, fields...)}
	default:
		suspect(at[0], allOf{head, mentioned})
	}
	return c
}

// lone returns the test for a path without an operator, which was typed at rest, and notes its other readings.
func (p *conditionParser) lone(c *comparison, typed, rest string) (test, error) {
	err := p.errorAt(rest, "a field, an operator and a value are expected, "+joinExample)
	quoted := len(c.path) == 1 && closingQuote(typed) != ""
	if quoted && strings.ContainsAny(typed, operatorCharacters) && strings.Contains(typed, " ") || p.previous != nil && parseNumber([]byte(typed)) != nil {
		return nil, err
	}
	var other someOf
	if p.previous != nil { // status = 'paid' or 'open'
		other = append(other, probe(p.previous, strings.Join(c.path, ".")))
	}
	if name, _, ok := strings.Cut(typed, ":"); ok { // status:paid
		other = append(other, existing([]string{name})...)
	}
	p.result.ambiguities = append(p.result.ambiguities, &ambiguity{literal: c, other: other, err: err})
	return c, nil
}
