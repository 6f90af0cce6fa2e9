package stalediskguard

import (
	"fmt"
	"testing"

	"github.com/quorate/quorate/core/cluster/metadata"
)

func TestHistoryKeepsItsLatestRuns(t *testing.T) {
	h := history{}.advanced(true)
	for n := range maxRuns + 3 {
		h = h.started(fmt.Sprint(n), 0)
		if !h.includes(h) {
			t.Fatalf("%+v looks like an older copy of itself", h)
		}
	}
	if len(h.Runs) != maxRuns || h.Runs[0].ID != "3" {
		t.Errorf("got %+v, want the last %d runs", h.Runs, maxRuns)
	}
}

func TestForkAtTheOldestKnownRun(t *testing.T) {
	copied := history{}.started("copy", 5).advanced(true)
	if from, led := copied.fork(history{}.started("original", 5)); from != 5 || !led {
		t.Errorf("got position %d and led %t, want 5 and true", from, led)
	}
}

func TestOrderOfPositions(t *testing.T) {
	base := position{Index: 20, Epoch: metadata.EpochJump}
	for name, tt := range map[string]struct {
		p     position
		after bool
	}{
		"the same":         {base, false},
		"the next entry":   {position{Index: 21, Epoch: metadata.EpochJump}, true},
		"after an import":  {position{Index: 1, Epoch: 2 * metadata.EpochJump}, true},
		"before an import": {position{Index: 99}, false},
	} {
		if got := tt.p.after(base); got != tt.after {
			t.Errorf("%s: got %t, want %t", name, got, tt.after)
		}
	}
}
