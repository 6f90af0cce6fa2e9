package records

import (
	"encoding/json"
	"regexp"
	"strings"
	"sync"
	"time"
	"unicode"
	"unicode/utf8"
)

const operatorCharacters = "=!<>~≠≤≥"

type conditionPatterns struct {
	step     *regexp.Regexp // a name, or an index in brackets
	keyword  *regexp.Regexp // and or or, at the beginning
	joiner   *regexp.Regexp // and or or, within a value
	unjoined *regexp.Regexp // another comparison within a value
	word     *regexp.Regexp
	wildcard *regexp.Regexp
	sql      *regexp.Regexp // a test in words that are not read
	// Values that begin like an operator or a quote: <b>, ~/notes, 's-Hertogenbosch, '90s.
	markup, elision *regexp.Regexp
	// Dates and numbers in forms that are not read, and the beginnings of a time that sort like it.
	otherDate, otherNumber, clock, partOfTime *regexp.Regexp
}

var patterns = sync.OnceValue(func() *conditionPatterns {
	const blank, name = `[\s\pZ]`, `[^\s\pZ."\[\]()` + operatorCharacters + `]`
	return &conditionPatterns{
		step:        regexp.MustCompile(`^(?:((?:` + name + `|\(` + name + `*\))+)|\[(\d+)\])`),
		keyword:     regexp.MustCompile(`(?i)^(?:(and|or)(?:` + blank + `|\(|$)|(&&|\|\|))`),
		joiner:      regexp.MustCompile(`(?i)` + blank + `+(?:and|or)(?:` + blank + `+|\(|$)|` + blank + `*(?:&&|\|\|)` + blank + `*`),
		unjoined:    regexp.MustCompile(`[\s\pZ,;&|].*[` + operatorCharacters + `]`),
		word:        regexp.MustCompile(`[\pL_][\pL\d_.-]*`),
		wildcard:    regexp.MustCompile(`^[%^]|\.?\*|[%$]$`),
		clock:       regexp.MustCompile(`^\d\d?:\d\d`),
		sql:         regexp.MustCompile(`(?i)^(?:not |!)\S+$|^not .*[=<>~]| is (?:not )?(?:null|empty|missing)$`),
		markup:      regexp.MustCompile(`^[=~](?:<[\pL/]|~/)`),
		elision:     regexp.MustCompile(`^'(?:\d0s|[stn][- ]|[Tt]i[sl] )`),
		otherDate:   regexp.MustCompile(`(?i)^(?:\d\d?[-./]\d\d?[-./]\d\d|\d{4}[-./]\d\d?[-./]\d|today|yesterday|tomorrow)`),
		otherNumber: regexp.MustCompile(`^(?:[+.$€£]|-?\d+[,_ ])\d[\d,._ ]*$`),
		partOfTime:  regexp.MustCompile(`^(?:\d{4}(?:-(?:0[1-9]|1[0-2])(?:-\d\dT(?:\d\d)?)?)?-?)?$`),
	}
})

// conditionParser reads this grammar. MaxQueryBytes bounds its depth.
//
//	any  = all { "or" all }
//	all  = term { "and" term }
//	term = "(" any ")" | path [ operator value ]
type conditionParser struct {
	text, rest string
	open       int         // parentheses
	previous   *comparison // the last one with an operator
	now        time.Time
	result     *condition
}

// parseCondition takes now as in Query.
func parseCondition(text string, now time.Time) (_ *condition, err error) {
	if now.IsZero() {
		now = present()
	}
	p := &conditionParser{text: text, rest: text, now: now, result: new(condition)}
	if p.result.test, err = p.alternatives(); err != nil {
		return nil, err
	}
	if p.rest != "" {
		return nil, p.errorAt(p.rest, `"and", "or" or the end is expected, as in status = 'paid' and total > 100`)
	}
	return p.result, nil
}

// errorAt takes the end of the text from the place of the error on.
func (p *conditionParser) errorAt(rest, why string) *ConditionError {
	return &ConditionError{Text: p.text, Position: utf8.RuneCountInString(p.text[:len(p.text)-len(skipSpace(rest))]) + 1, Why: why}
}

func isSpace(r rune) bool { return unicode.IsSpace(r) || r == '\ufeff' || r == '\u200b' }

func skipSpace(text string) string { return strings.TrimLeftFunc(text, isSpace) }

func isOr(keyword string) bool { return strings.ContainsAny(keyword, "oO|") }

func (p *conditionParser) alternatives() (test, error) {
	var some someOf
	var all allOf
	for {
		t, err := p.term()
		if err != nil {
			return nil, err
		}
		all, p.rest = append(all, t), skipSpace(p.rest)
		m := patterns().keyword.FindStringSubmatch(p.rest)
		if m == nil {
			return append(some, all), nil
		}
		p.rest = p.rest[len(m[1]+m[2]):]
		if isOr(m[0]) {
			some, all = append(some, all), nil
		}
	}
}

func (p *conditionParser) term() (test, error) {
	start := skipSpace(p.rest)
	path, rest := readPath(start)
	p.rest = skipSpace(rest)
	compares := path != nil && operatorAt(p.rest) != ""
	switch {
	case strings.HasPrefix(start, "(") && !compares:
		return p.group(start)
	case path == nil:
		return nil, p.errorAt(rest, "the name of a field is expected, as in customer.name = Ada")
	case compares:
		p.result.unseen = append(p.result.unseen, path)
		return p.compared(&comparison{path: path, now: p.now})
	case p.rest == "" || p.rest[0] == ')' || patterns().keyword.MatchString(p.rest):
		p.result.unseen = append(p.result.unseen, path)
		return p.lone(&comparison{path: path}, start[:len(start)-len(rest)], start)
	}
	return nil, p.errorAt(p.rest, needsOperator)
}

const needsOperator = "an operator is expected: =, !=, <, <=, >, >=, or ~ for contains, as in customer.name = Ada"

func (p *conditionParser) group(start string) (test, error) {
	p.rest = start[1:]
	p.open++
	t, err := p.alternatives()
	if err != nil {
		return nil, err
	}
	if !strings.HasPrefix(p.rest, ")") {
		return nil, p.errorAt(p.rest, "a closing parenthesis is expected, as in (status = paid or status = open) and total > 100")
	}
	p.rest = p.rest[1:]
	p.open--
	return t, nil
}

// operatorAt returns the operator that a text begins with. It may be invalid.
func operatorAt(text string) string {
	if patterns().markup.MatchString(text) {
		return text[:1]
	}
	return text[:len(text)-len(strings.TrimLeft(text, operatorCharacters))]
}

// canonicalOperator returns "" for an invalid one.
func canonicalOperator(typed string) string {
	switch typed {
	case "=", "==", "===":
		return "="
	case "!=", "!==", "<>", "≠":
		return "!="
	case "<=", "≤":
		return "<="
	case ">=", "≥":
		return ">="
	case "<", ">", "~":
		return typed
	}
	return ""
}

// compared reads the operator and the value of c.
func (p *conditionParser) compared(c *comparison) (test, error) {
	typed := operatorAt(p.rest)
	start := skipSpace(p.rest[len(typed):])
	c.operator = canonicalOperator(typed)
	if c.operator == "" || c.operator != "~" && strings.HasPrefix(start, "= ") {
		return nil, p.errorAt(p.rest, needsOperator)
	}
	c.refuse = func(why string) { p.result.err = p.errorAt(start, why) }
	if text, rest, ok := readQuoted(start); ok {
		c.quoted = start[0] == '"'
		p.accept(c.with(c.operator, text), rest)
		p.suspectType(p.previous, start)
		return p.previous, nil
	}
	if closingQuote(start) != "" && !patterns().elision.MatchString(start) {
		return nil, p.errorAt(start, `the quote is not closed, or has an invalid escape; write it as in name = "O'Brien" or path = 'C:\temp'`)
	}
	end := p.endOfUnquoted(c, start)
	text := strings.TrimRightFunc(start[:end], isSpace)
	if text == "" || patterns().keyword.MatchString(start) && beginsComparison(strings.TrimLeft(start, "andorANDOR&|")) {
		return nil, p.errorAt(start, "a value is expected, as in status = paid or note = ''")
	}
	p.accept(c.with(c.operator, text), start[end:])
	t := p.unquoted(p.previous, start)
	if t == p.previous { // and not also total = 150 and coupon
		p.suspectType(p.previous, start)
	}
	return t, nil
}

// accept moves past a complete comparison.
func (p *conditionParser) accept(c *comparison, rest string) {
	p.previous, p.rest = c, rest
	if c.time != nil && c.operator != "~" {
		p.result.times = append(p.result.times, c.instant())
	}
}

// endOfUnquoted returns the length of a value without quotes. It may have blanks, and even the words and and or.
func (p *conditionParser) endOfUnquoted(c *comparison, text string) int {
	for i, open := 0, 0; i < len(text) && p.open > 0; i++ {
		switch {
		case text[i] == '(':
			open++
		case text[i] == ')' && open > 0:
			open--
		case text[i] == ')':
			text = text[:i]
		}
	}
	for _, at := range patterns().joiner.FindAllStringIndex(text, -1) {
		head := c.with(c.operator, text[:at[0]])
		complete := head.time != nil || head.number != nil && c.operator != "=" && c.operator != "~"
		dangling := at[1] == len(text) && c.operator != "~" && !strings.HasSuffix(text, " OR") // Oregon
		if complete || dangling || beginsComparison(text[at[1]:]) {
			return at[0]
		}
	}
	return len(text)
}

func beginsComparison(text string) bool {
	_, rest := readPath(strings.TrimLeft(text, "( "))
	rest = skipSpace(rest)
	return operatorAt(rest) != "" && strings.Trim(rest, "!") != "" // Rock and Roll!
}

// readPath reads names, names in quotes and indexes. It returns nil if there are none, or too many.
func readPath(text string) (path []string, rest string) {
	rest = strings.TrimPrefix(strings.TrimPrefix(text, "$."), ".")
	for len(path) <= maxSteps {
		name, after, quoted := readQuoted(rest)
		if !quoted {
			beforeAnd, _, _ := strings.Cut(rest, "&&")
			beforeOr, _, _ := strings.Cut(beforeAnd, "||")
			m := patterns().step.FindStringSubmatch(beforeOr)
			if m == nil || closingQuote(rest) != "" {
				return path, rest
			}
			name, after = m[1]+m[2], rest[len(m[0]):]
		}
		path, rest = append(path, name), strings.TrimPrefix(after, ".")
	}
	return nil, text
}

// closingQuote returns the characters that may close the quote that a text begins with, or "". Phones and word
// processors replace quotes as they are typed.
func closingQuote(text string) string {
	switch first, _ := utf8.DecodeRuneInString(text); first {
	case '"', '\'', '`':
		return string(first)
	case '“', '”', '„':
		return "”“"
	case '‘', '‚':
		return "’‘"
	case '«':
		return "»"
	}
	return ""
}

// readQuoted reads a JSON string, or a text in other quotes. There, a quote is doubled or follows a backslash.
func readQuoted(text string) (value, rest string, ok bool) {
	closing := closingQuote(text)
	if closing == `"` {
		decoder := json.NewDecoder(strings.NewReader(text))
		err := decoder.Decode(&value)
		return value, text[decoder.InputOffset():], err == nil
	}
	var read strings.Builder
	_, size := utf8.DecodeRuneInString(text)
	for rest = text[size:]; closing != "" && rest != ""; {
		r, size := utf8.DecodeRuneInString(rest)
		next, nextSize := utf8.DecodeRuneInString(rest[size:])
		switch closes := strings.ContainsRune(closing, r); {
		case (closes || r == '\\') && strings.ContainsRune(closing, next):
			r, size = next, size+nextSize
		case closes:
			return read.String(), rest[size:], true
		}
		read.WriteRune(r)
		rest = rest[size:]
	}
	return "", text, false
}
