package log

import (
	"fmt"
	"maps"
	"testing"
	"time"
)

// TestCleanIsDue builds a log of equally sized one-record segments with the given ages; the last is active. Clean must
// then do what Dirt predicted.
func TestCleanIsDue(t *testing.T) {
	const lots = 1000 * time.Hour
	ages := func(hours ...int) []int { return hours }
	tests := []struct {
		name   string
		clean  int   // segments that are already compacted
		ages   []int // ages of the other segments, in hours
		open   bool  // the second-to-last segment has an open transaction
		policy CleanPolicy
		dirty  int // segments that may be compacted now
		due    bool
	}{
		{name: "only an active segment", ages: ages(9)},
		{name: "new, ratio 1", ages: ages(9, 0), policy: CleanPolicy{MinDirtyRatio: 0.5}, dirty: 1, due: true},
		{name: "nothing new", clean: 3, ages: ages(0), policy: CleanPolicy{}},
		{name: "below the ratio", clean: 3, ages: ages(9, 0), policy: CleanPolicy{MinDirtyRatio: 0.3}, dirty: 1},
		{name: "at the ratio", clean: 2, ages: ages(9, 9, 0), policy: CleanPolicy{MinDirtyRatio: 0.5}, dirty: 2},
		{name: "above the ratio", clean: 2, ages: ages(9, 9, 9, 0), policy: CleanPolicy{MinDirtyRatio: 0.5}, dirty: 3, due: true},
		{name: "ratio 0 compacts any dirty segment", clean: 9, ages: ages(9, 0), dirty: 1, due: true},
		{name: "ratio 1 is never exceeded", ages: ages(9, 9, 0), policy: CleanPolicy{MinDirtyRatio: 1}, dirty: 2},

		{name: "older than MaxLag", clean: 3, ages: ages(9, 1, 0), policy: CleanPolicy{MinDirtyRatio: 1, MaxLag: 8 * time.Hour}, dirty: 2, due: true},
		{name: "as old as MaxLag", clean: 3, ages: ages(9, 1, 0), policy: CleanPolicy{MinDirtyRatio: 1, MaxLag: 9 * time.Hour}, dirty: 2},
		{name: "only compacted segments exceed MaxLag", clean: 3, ages: ages(1, 0), policy: CleanPolicy{MinDirtyRatio: 1, MaxLag: 8 * time.Hour}, dirty: 1},
		{name: "only the active segment exceeds MaxLag", clean: 3, ages: ages(9), policy: CleanPolicy{MinDirtyRatio: 1, MaxLag: 8 * time.Hour}},

		{name: "younger than MinLag", ages: ages(9, 5, 2, 0), policy: CleanPolicy{MinLag: 5 * time.Hour}, dirty: 2, due: true},
		{name: "all segments younger than MinLag", ages: ages(4, 2, 0), policy: CleanPolicy{MinLag: 5 * time.Hour}},
		{name: "a young segment holds back later ones", ages: ages(9, 2, 9, 0), policy: CleanPolicy{MinLag: 5 * time.Hour}, dirty: 1, due: true},
		{name: "MinLag takes precedence over MaxLag", ages: ages(4, 2, 0), policy: CleanPolicy{MinLag: 5 * time.Hour, MaxLag: time.Hour}},
		{name: "young segments do not count toward the ratio", clean: 3, ages: ages(9, 1, 1, 1, 1, 0), policy: CleanPolicy{MinDirtyRatio: 0.5, MinLag: 5 * time.Hour}, dirty: 1},

		{name: "above the high watermark", clean: 1, ages: ages(9, 9, 0), policy: CleanPolicy{UpTo: 2}, dirty: 1, due: true},
		{name: "in an open transaction", clean: 1, ages: ages(9, 9, 0), open: true, dirty: 1, due: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			now := time.UnixMilli(1e12)
			cfg := smallConfig()
			cfg.SegmentBytes = 1 << 20
			l := open(t, t.TempDir(), cfg, WithClock(func() time.Time { return now }))
			for i := range tt.clean {
				mustAppend(t, l, 0, keyedAt(now.Add(-lots), "v", fmt.Sprint("old", i)))
				mustRoll(t, l)
			}
			mustClean(t, l, everything(l))
			for i, hours := range tt.ages {
				b := keyedAt(now.Add(-time.Duration(hours)*time.Hour), "v", fmt.Sprint("new", i))
				if tt.open && i == len(tt.ages)-2 {
					b = txnBatchOf(1, "v", 1, 0, 0)
				}
				mustAppend(t, l, 0, b)
				if i < len(tt.ages)-1 {
					mustRoll(t, l)
				}
			}
			p := tt.policy
			p.MapBytes = 1 << 20
			if p.UpTo == 0 {
				p.UpTo = l.End()
			}
			d, err := l.Dirt(p)
			if err != nil {
				t.Fatal(err)
			}
			size := int64(keyed("v", "new0").Size())
			if d.Due != tt.due || d.DirtyBytes != int64(tt.dirty)*size {
				t.Errorf("got due %v with %d dirty bytes (%d per segment), want %v with %d segments", d.Due, d.DirtyBytes, size, tt.due, tt.dirty)
			}
			if got, want := mustClean(t, l, p).Clean, int64(tt.clean+tt.dirty); tt.dirty > 0 && got != want {
				t.Errorf("compacted up to %d, want %d", got, want)
			}
			if d, err := l.Dirt(p); err != nil || d.DirtyBytes > 0 || d.Due {
				t.Errorf("Dirt after compaction = %+v, %v; want nothing dirty", d, err)
			}
		})
	}
}

// With cleanup.policy=compact,delete, the newest record of a key survives compaction and is deleted when its segment
// expires. Offsets do not change.
func TestCompactedAndRetained(t *testing.T) {
	now := time.UnixMilli(1e12)
	clock := WithClock(func() time.Time { return now })
	dir := t.TempDir()
	cfg := smallConfig()
	cfg.SegmentBytes = 250 // three records; compaction merges no more than that
	l := open(t, dir, cfg, clock)
	write := func(name string, keys ...string) {
		for _, k := range keys {
			mustAppend(t, l, 0, keyedAt(now, name, k))
		}
		mustRoll(t, l)
		now = now.Add(time.Hour)
	}
	retain := func(p RetentionPolicy) {
		t.Helper()
		p.UpTo = l.End()
		if _, err := l.Retain(t.Context(), p); err != nil {
			t.Fatal(err)
		}
	}
	want := func(when string, start, end int64, records map[int64]string) {
		t.Helper()
		if got := contents(t, l); !maps.Equal(got, records) || l.Start() != start || l.End() != end {
			t.Errorf("%s: %d to %d has %v, want %d to %d with %v", when, l.Start(), l.End(), got, start, end, records)
		}
	}
	write("one", "a", "b", "c")     // 0, 1, 2
	write("two", "b", "b", "d")     // 3, 4, 5
	write("three", "c", "b2", "b2") // 6, 7, 8
	mustClean(t, l, everything(l))
	want("compacted", 0, 9, map[int64]string{0: "a=one", 4: "b=two", 5: "d=two", 6: "c=three", 8: "b2=three"})

	retain(RetentionPolicy{MaxAge: 150 * time.Minute, MaxBytes: -1})
	want("the first hour is too old", 3, 9, map[int64]string{4: "b=two", 5: "d=two", 6: "c=three", 8: "b2=three"})

	write("four", "d", "e", "e") // 9, 10, 11
	mustClean(t, l, everything(l))
	want("compacted again", 3, 12, map[int64]string{4: "b=two", 6: "c=three", 8: "b2=three", 9: "d=four", 11: "e=four"})

	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	l = open(t, dir, cfg, clock)
	retain(RetentionPolicy{MaxAge: -1, MaxBytes: 1})
	want("by size, after a restart", 9, 12, map[int64]string{9: "d=four", 11: "e=four"})
	mustClean(t, l, everything(l))
	retain(RetentionPolicy{MaxAge: 0, MaxBytes: -1})
	want("with MaxAge 0", 12, 12, map[int64]string{})
	if a := mustAppend(t, l, 0, keyedAt(now, "five", "a")); a.First != 12 {
		t.Errorf("next append got offset %d, want 12", a.First)
	}
}
