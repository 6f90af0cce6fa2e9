package grouplag

import (
	"slices"
	"testing"
	"time"
)

func TestLagCountsTheOffsetsThatWait(t *testing.T) {
	for _, p := range []Position{{Offset: None}, {Offset: 4}, {Offset: 2, Share: true, Finished: []Run{{3, 4}, {5, 5}, {8, 9}}}} {
		for end := range int64(12) {
			for start := range end + 1 {
				var waiting []int64
				for at := start; at < end; at++ {
					if at >= p.Offset && !slices.ContainsFunc(p.Finished, func(r Run) bool { return r.First <= at && at <= r.Last }) {
						waiting = append(waiting, at)
					}
				}
				log := Log{start, end}
				if got := p.In(log); !got.Exact() || got.Records != int64(len(waiting)) || p.Next(log) != append(waiting, end)[0] {
					t.Errorf("%+v in %v: got %+v from %d, want the offsets %v", p, log, got, p.Next(log), waiting)
				}
			}
		}
	}
}

func TestWhatMayBeShown(t *testing.T) {
	leaderless, unstarted := Position{Offset: 1}.In(Log{End: None}), Position{Offset: None, Share: true}.In(Log{End: 5})
	current, behind := Lag{Counted: 1}, Lag{Counted: 1, Records: 3, Age: time.Minute}
	for name, tt := range map[string]struct {
		lag                 Lag
		exact, records, age bool
	}{
		"no leader":              {leaderless, false, false, false},
		"no start":               {unstarted, false, false, false},
		"current, and no start":  {current.Plus(unstarted), true, true, true},
		"current, and no leader": {current.Plus(leaderless), false, false, false},
		"behind, and no leader":  {behind.Plus(leaderless), false, true, true},
		"no timestamp":           {current.Plus(Lag{Counted: 1, Undated: 1, Records: 1}), true, true, false},
	} {
		if l := tt.lag; l.Exact() != tt.exact || l.HasRecords() != tt.records || l.HasAge() != tt.age {
			t.Errorf("%s: exact %t, records %t, age %t", name, l.Exact(), l.HasRecords(), l.HasAge())
		}
	}
}
