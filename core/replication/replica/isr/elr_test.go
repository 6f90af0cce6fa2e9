package isr

import (
	"slices"
	"testing"
)

// The controller may assume a higher min.insync.replicas than this leader does.
func TestNothingIsCommittedWithoutTheELR(t *testing.T) {
	v := View{Leader: 1, Replicas: []int32{1, 2}, ISR: []int32{1}, HasELR: true, MinISR: 1, HighWatermark: 5, Safe: 9, End: 9}
	tracker := NewTracker(&v)
	if d := tracker.Decide(&v); d.HighWatermark != 5 || !slices.Equal(d.ISR, v.ISR) {
		t.Errorf("got %+v, want the high watermark to stay and the ISR to be confirmed", d)
	}
	if v.MinISR = 2; tracker.Decide(&v).ISR != nil {
		t.Error("an ISR below the minimum is confirmed")
	}
}
