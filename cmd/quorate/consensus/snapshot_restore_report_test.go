package consensus

import (
	"strings"
	"testing"
)

func TestRestoreNamesTheIncarnationOnlyWhereItIsNeeded(t *testing.T) {
	const setting = " this in the config file:\n\n  consensus:\n    incarnation: \"next\"\n"
	for want, report := range map[string]restoreText{
		"\nStart the nodes once all have finished.\n":   {},
		"\nBefore it starts, this node needs" + setting: {Pinned: true},
	} {
		report.Incarnation = "next"
		var got strings.Builder
		if report.printNextSteps(&got); got.String() != want {
			t.Errorf("got %q, want %q", got.String(), want)
		}
	}
}
