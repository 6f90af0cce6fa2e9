package compare

import (
	"strings"
	"testing"
)

func TestMarkdownEscapesText(t *testing.T) {
	r := steadyOf([]string{"one", "a|<b>"}, 6, figures{"commit_p50": {2, 1}})
	r.Warnings = []string{"got <nil>\nin `x`; see `quorate plugin verify`"}
	r.Contenders[1].Abilities.NoTopics = "*none*"
	r.Command = "quorate compare 'a`b'"
	got := printed(t, r.PrintMarkdown)
	wantAll(t, got, `| one | a\|\<b\> | remarks |`, `choose a\|\<b\> for`, `records: \*none\*`,
		"got \\<nil\\> in \\`x\\`; see `quorate plugin verify`", "Repeat with `` quorate compare 'a`b' ``.")
	if strings.Contains(got, "<b>") {
		t.Errorf("a label is not escaped: %s", got)
	}
}
