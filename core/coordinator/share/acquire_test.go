package share

import (
	"fmt"
	"testing"

	"github.com/quorate/quorate/core/coordinator/share/statestore"
)

func TestRation(t *testing.T) {
	for deliveries, want := range []int64{0, 0, 0, 8, 4, 1} {
		if got := ration(batch{first: 100, last: 115}, int16(deliveries), 6); got != want {
			t.Errorf("after %d of 6 deliveries: got %d of 16 records, want %d", deliveries, got, want)
		}
	}
	// As the manual says, the last delivery is alone only from a limit of 3 on.
	for limit, want := range map[int16]int64{2: 0, 3: 1} {
		if got := ration(batch{first: 100, last: 115}, limit-1, limit); got != want {
			t.Errorf("the last of %d deliveries: got a ration of %d, want %d", limit, got, want)
		}
	}
}

func TestALastAttemptJoinsNoRation(t *testing.T) {
	b := newTestQueue(defaults, batch{first: 0, last: 15})
	b.window = restore(statestore.State{Ranges: []statestore.Range{{First: 0, Last: 0, Deliveries: 3}, {First: 1, Last: 1, Deliveries: 4}}})
	expect(t, "the fourth attempt", b.fetch("a", 100, false), "[{0 0 4}]")
	expect(t, "the last", b.fetch("a", 100, false), "[{1 1 5}]")
	b.release(func(status) bool { return true })
	if got, want := fmt.Sprint(b.window.progress().Ranges), "[{0 0 4 0} {1 1 0 0}]"; got != want {
		t.Errorf("after a release: got %s, want %s", got, want)
	}
}

func TestAHugeBatchEndsAtWhatCanBeStored(t *testing.T) {
	settings := defaults
	settings.MaxLocks = 1
	b := newTestQueue(settings, batch{first: 0, last: 2 * maxSpan})
	expect(t, "whole batches", b.fetch("a", 1, false), fmt.Sprintf("[{0 %d 1}]", maxSpan-1))
}

func TestEqualNeighboursAreJoined(t *testing.T) {
	b := newTestQueue(defaults, batch{first: 0, last: 0}, batch{first: 1, last: 9})
	b.fetch("a", 2, true)
	b.fetch("b", 2, true)
	if ranges := b.window.progress().Ranges; len(b.window.runs) != 2 || len(ranges) != 1 {
		t.Errorf("two members hold %v, which is stored as %v", b.window.runs, ranges)
	}
}
