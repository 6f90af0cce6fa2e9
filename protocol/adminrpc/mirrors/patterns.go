package mirrors

import (
	"fmt"
	"regexp"
	"strings"
)

// Patterns selects topics or groups by their whole name. In a pattern of letters, digits, '.', '_', '-' and '*', a star
// stands for any text. Any other pattern, and one with ".*" that does not begin with a star, is a regular expression, as in MirrorMaker.
type Patterns []*regexp.Regexp

var wildcard = regexp.MustCompile(`^[\w.*-]+$`)

func isWildcard(text string) bool {
	return wildcard.MatchString(text) && (text[0] == '*' || !strings.Contains(text, ".*"))
}

var repeatedCharacter = regexp.MustCompile(`(^|[^\\])[\w-]\*`)

// MixesSyntaxes reports whether a pattern is a regular expression with a star that was probably meant as a wildcard.
func MixesSyntaxes(text string) bool { return !isWildcard(text) && repeatedCharacter.MatchString(text) }

// ParsePatterns compiles patterns.
func ParsePatterns(texts []string) (Patterns, error) {
	all := make(Patterns, len(texts))
	for i, text := range texts {
		expr := text
		if isWildcard(text) {
			expr = strings.ReplaceAll(regexp.QuoteMeta(text), `\*`, ".*")
		}
		_, err := regexp.Compile(expr) // by itself, or "a)|(b" would escape the anchors
		if err == nil {
			all[i], err = regexp.Compile("^(?:" + expr + ")$")
		}
		if err != nil {
			return nil, fmt.Errorf("pattern %q: %w; use a name, a wildcard such as 'orders-*', or a regular expression", text, err)
		}
	}
	return all, nil
}

// Match reports whether any pattern matches name.
func (p Patterns) Match(name string) bool {
	for _, re := range p {
		if re.MatchString(name) {
			return true
		}
	}
	return false
}
