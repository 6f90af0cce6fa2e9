package main

import (
	"fmt"
	"testing"
	"time"
)

func TestStalls(t *testing.T) {
	type sample struct{ writes, flushes, inFlight int }
	for _, tt := range []struct {
		name    string
		samples []sample // a second apart
		want    time.Duration
	}{
		{"idle", []sample{{1, 1, 0}, {1, 1, 0}, {1, 1, 1}}, 0},
		{"busy", []sample{{1, 1, 9}, {2, 1, 9}, {2, 2, 9}}, 0},
		{"stalled twice", []sample{{1, 1, 1}, {1, 1, 2}, {1, 1, 2}, {2, 1, 1}, {2, 1, 1}}, 2 * time.Second},
	} {
		var s stalls
		for i, x := range tt.samples {
			s.observe(fmt.Sprintf("7 0 0 0 %d 0 0 0 %d 0 0 3 0 0 0 %d 0\n", x.writes, x.inFlight, x.flushes), time.Unix(int64(i), 0))
		}
		if s.longest != tt.want {
			t.Errorf("%s: got %v, want %v", tt.name, s.longest, tt.want)
		}
	}
}
