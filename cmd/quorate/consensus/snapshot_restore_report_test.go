package consensus

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/core/node/metadatarecovery/restoreplan"
	"github.com/quorate/quorate/test/must"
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

func TestDryRunListsDoubtfulDeletions(t *testing.T) {
	report := restoreText{
		DryRun: true, File: "metadata.qa",
		Doubts: []restoreplan.DoubtfulDeletion{{Partition: "orders-0", Node: 1, From: 0, End: 15}},
	}
	var got strings.Builder
	must.NoError(t, report.print(&got))
	const want = "quorate topic trim: PARTITION DELETED ON OFFSETS orders-0 1 0-14"
	if !strings.Contains(strings.Join(strings.Fields(got.String()), " "), want) {
		t.Errorf("the report lacks %q:\n%s", want, got.String())
	}
}
