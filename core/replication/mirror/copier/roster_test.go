package copier

import (
	"io"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/core/replication/mirror/source"
)

func TestIdlePartitionsAreVisitedOnlyForAReason(t *testing.T) {
	var r roster
	all, now := []*partition{{}, {}}, time.Now()
	all[1].from.Number = 1
	want := func(when string, got []*partition, want ...*partition) {
		t.Helper()
		if !slices.Equal(got, want) {
			t.Fatalf("%s: got %v, want %v", when, got, want)
		}
	}
	want("at first", r.due(all, now), all...)
	r.park(all[0])
	r.park(all[1])
	want("without news", r.due(all, now))
	want("news", r.wake(map[source.Key]*source.Fetched{all[0].from.Key: {}}, nil), all[0])
	want("after news", r.due(all, now), all[0])
	want("a failure", r.wake(nil, io.EOF), all[1])
	r.park(all[0])
	want("a sweep", r.due(all, now.Add(sweepPause)), all...)
}
