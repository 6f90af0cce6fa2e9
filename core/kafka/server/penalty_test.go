package server

import (
	"slices"
	"testing"
	"time"
)

func TestPenaltyGrowsAndFades(t *testing.T) {
	var v violations
	now := time.Unix(1000, 0)
	check := func(pause time.Duration, wantMillis int64) {
		t.Helper()
		got, want := v.add(now.Add(pause)), time.Duration(wantMillis)*time.Millisecond
		now = now.Add(pause + got)
		if got < want/2 || got > want {
			t.Errorf("after a pause of %v: got %v, want between half of %v and all of it", pause, got, want)
		}
	}
	for _, want := range []int64{50, 100, 200, 400, 800, 1600, 3200, 6400, 12800, 25600} {
		check(0, want)
	}
	for range 100 {
		check(0, 30000)
	}
	check(2*forgiveness, 800) // 16, 8, 4, and this one
	check(time.Hour, 50)
}

func TestPenaltiesAreSpread(t *testing.T) {
	const connections = 500
	var tenths [10]int
	for range connections {
		tenths[(jitter(penaltyMax)-penaltyMax/2)*10/(penaltyMax/2)]++
	}
	if got := slices.Max(tenths[:]); got > connections/5 {
		t.Errorf("%d of %d resume within a tenth of the time: %v", got, connections, tenths)
	}
}
