package group

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/core/adminclient"
)

func TestAPartitionWithoutALeaderHasNoNumbers(t *testing.T) {
	var out strings.Builder
	err := describedGroup{Offsets: []adminclient.GroupOffset{{Topic: "t", Committed: 1, End: -1, Lag: -1}}}.print(&out)
	if err != nil || !strings.HasSuffix(strings.Join(strings.Fields(out.String()), " "), " t 0 1 - -") {
		t.Errorf("got %v and\n%s", err, &out)
	}
}
