package log

import (
	"math"
	"os"
	"testing"
	"time"
)

// Only a large span that was appended since a recent read goes unchecked.
func TestFreshSpans(t *testing.T) {
	const large, small = 10_000, 10
	for name, tt := range map[string]struct {
		records int
		follows bool
		wait    time.Duration
		at      int64 // of the damage in the batch
		checked bool
	}{
		"a reader at the end": {large, true, freshTime - 1, 100, false},
		"later":               {large, true, freshTime, 100, true},
		"a small span":        {small, true, 0, 100, true},
		"a new reader":        {large, false, 0, 100, true},
		"another first batch": {large, true, 0, 7, true},
	} {
		t.Run(name, func(t *testing.T) {
			now := time.Now()
			l := open(t, t.TempDir(), DefaultConfig(), WithClock(func() time.Time { return now }))
			defer l.Close()
			appended := func(records int) *Span {
				from := l.End()
				mustAppend(t, l, 0, batchOf(records, "a", now.UnixMilli()))
				s, err := l.Locate(from, math.MaxInt64, 1<<20, true)
				if err != nil {
					t.Fatal(err)
				}
				t.Cleanup(s.Release)
				return s
			}
			damage := func(s *Span) {
				f, err := os.OpenFile(s.segment.name(), os.O_WRONLY, 0)
				if err != nil {
					t.Fatal(err)
				}
				defer f.Close()
				if _, err := f.WriteAt([]byte{0xff}, s.at+tt.at); err != nil {
					t.Fatal(err)
				}
			}
			older := appended(large)
			if tt.follows && !l.Intact(older) {
				t.Fatal("an intact span was refused")
			}
			newer := appended(tt.records)
			damage(older)
			damage(newer)
			now = now.Add(tt.wait)
			for range 2 {
				if checked := !l.Intact(newer); checked != tt.checked {
					t.Errorf("checked = %v, want %v", checked, tt.checked)
				}
				if l.Intact(older) {
					t.Error("bytes from before the first read were not checked")
				}
			}
		})
	}
}
