package tiering

import (
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/core/storage/log"
)

func TestFutureSegmentsAreDated(t *testing.T) {
	const future, soon = int64(1e15), int64(time.Hour / time.Millisecond)
	var d dates
	for _, step := range []struct {
		name         string
		now          int64
		ends, newest []int64
		want         []int64
	}{
		{"within the default limit", 100, []int64{1}, []int64{soon}, []int64{soon}},
		{"when it is first seen", 100, []int64{1}, []int64{future}, []int64{100}},
		{"it ages", 200, []int64{1}, []int64{future}, []int64{100}},
		{"it has grown", 300, []int64{2}, []int64{future}, []int64{300}},
		{"each has its own date", 400, []int64{2, 3}, []int64{future, future}, []int64{300, 400}},
		{"no later than its successors", 500, []int64{2, 3, 4, 5}, []int64{future, future, -1, 350}, []int64{300, 350, -1, 350}},
	} {
		var segments []log.SegmentInfo
		for i, end := range step.ends {
			segments = append(segments, log.SegmentInfo{End: end, Newest: step.newest[i]})
		}
		var got []int64
		for _, s := range d.correct(segments, time.UnixMilli(step.now)) {
			got = append(got, s.Newest)
		}
		if !slices.Equal(got, step.want) || segments[0].Newest != step.newest[0] {
			t.Errorf("%s: got %v from %v, want %v", step.name, got, segments, step.want)
		}
	}
}
