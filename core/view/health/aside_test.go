package health

import (
	"testing"

	"github.com/quorate/quorate/core/view/storage"
)

func TestOnlyEntriesWithRecordsWarn(t *testing.T) {
	for noRecords, want := range map[int]int{2: 1, 3: 0} {
		f := Facts{Storage: []storage.Report{{Broker: 1, Aside: storage.AsideSummary{Entries: 3, NoRecords: noRecords}}}}
		if got := nothingAside(f); len(got) != want {
			t.Errorf("%d of 3 entries hold no records: got %q", noRecords, got)
		}
	}
}
