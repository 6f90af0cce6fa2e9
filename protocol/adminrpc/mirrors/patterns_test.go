package mirrors

import "testing"

func TestPatternSyntax(t *testing.T) {
	for pattern, want := range map[string]struct{ matches, mixes bool }{
		"*.eu.*": {true, false}, "*.events": {true, false}, "prod.*": {true, false}, `\w*\.eu\..*`: {true, false},
		"*.us.*": {false, false}, "prod*|tmp-*": {false, true}, "pr*.eu.*": {false, true},
	} {
		p, err := ParsePatterns([]string{pattern})
		if err != nil || p.Match("prod.eu.events") != want.matches || MixesSyntaxes(pattern) != want.mixes {
			t.Errorf("%s: got %v, %v, want %+v", pattern, p, err, want)
		}
	}
}
