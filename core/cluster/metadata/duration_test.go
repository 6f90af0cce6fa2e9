package metadata

import (
	"math"
	"testing"
	"time"
)

// A duration that overflows saturates instead of turning negative.
func TestDuration(t *testing.T) {
	for _, tt := range []struct {
		n    int64
		unit time.Duration
		want time.Duration
	}{
		{-1, time.Millisecond, -time.Millisecond},
		{0, time.Hour, 0},
		{90, time.Second, 90 * time.Second},
		{2562047, time.Hour, 2562047 * time.Hour}, // the most hours that fit
		{math.MaxInt64, time.Millisecond, math.MaxInt64},
		{math.MaxInt32, time.Minute, math.MaxInt64},
	} {
		if got := Duration(tt.n, tt.unit); got != tt.want {
			t.Errorf("%d times %v is %v, want %v", tt.n, tt.unit, got, tt.want)
		}
	}
}
