package health

import (
	"testing"

	"github.com/quorate/quorate/protocol/adminrpc"
)

func TestOnlyEntriesWithRecordsWarn(t *testing.T) {
	for noRecords, want := range map[int]int{2: 1, 3: 0} {
		f := Facts{Storage: []adminrpc.Report{{Broker: 1, Aside: adminrpc.AsideSummary{Entries: 3, NoRecords: noRecords}}}}
		if got := nothingAside(f); len(got) != want {
			t.Errorf("%d of 3 entries hold no records: got %q", noRecords, got)
		}
	}
}
