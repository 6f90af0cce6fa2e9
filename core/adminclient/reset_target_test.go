package adminclient

import (
	"testing"
	"time"
)

func TestResetTarget(t *testing.T) {
	now := time.Date(2026, 1, 31, 12, 0, 0, 0, time.FixedZone("", 3600))
	nine := time.Date(2026, 1, 31, 9, 0, 0, 0, time.UTC)
	for typed, want := range map[string]time.Time{
		"2026-01-31T09:00:00Z": nine, "2026-01-31t09:00:00.000z": nine, "2026-01-31 09:00:00 UTC": nine,
		"2026-01-31 10:00": nine, "2026-01-31T11:00:00+02:00": nine, "2026-01-31 04:00:00 -0500": nine, "-2h": nine,
		"2026-01-31": nine.Add(-10 * time.Hour), "1969-01-01": time.UnixMilli(0),
	} {
		if got, err := ParseResetTarget(typed, now); err != nil || got != (ResetTarget{toTime, want.UnixMilli()}) {
			t.Errorf("%q: got %v, %v, want %v", typed, got, err, want)
		}
	}
	for typed, want := range map[string]int64{
		"EARLIEST": 10, "Latest": 20, "012": 12, "0": 10, "99": 20, "+2": 17, "-2": 13, "+0": 15, "-0": 15, "-9": 10,
		"+9223372036854775807": 20, "-9223372036854775808": 10,
	} {
		target, err := ParseResetTarget(typed, now)
		if got, _ := target.in(resetState{start: 10, end: 20, committed: 15}); err != nil || got != want {
			t.Errorf("%q: got %d, %v, want %d", typed, got, err, want)
		}
	}
	for _, typed := range []string{" ", "yesterday", "2h", "1.5", "2026-02-30", "31/01/2026", "2026-01-31 09:00 CET"} {
		if got, err := ParseResetTarget(typed, now); err == nil {
			t.Errorf("%q: got %v, want an error", typed, got)
		}
	}
}
