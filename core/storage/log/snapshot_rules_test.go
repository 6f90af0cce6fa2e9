package log

import (
	"slices"
	"testing"

	"github.com/quorate/quorate/test/must"
)

func TestGrowingSegmentKeepsOneInnerSnapshot(t *testing.T) {
	l, _ := newStoredLog(t).edited(withoutFiles("")).mustRecover(t)
	ss, v := &l.writer.snapshots, l.pub.view.Load()
	for _, step := range []struct {
		base, size, end int64
		want            []int64
	}{
		{0, snapshotBytes - 1, 1, nil},
		{0, snapshotBytes, 2, []int64{2}},
		{0, 2*snapshotBytes - 1, 3, []int64{2}},
		{0, 2 * snapshotBytes, 4, []int64{4}},
		{5, 1, 6, nil},
		{5, snapshotBytes, 7, []int64{7}},
		{7, 1, 8, []int64{7}}, // now at a segment's base
	} {
		if step.base != v.active().base {
			v = v.with(l.dir.newSegment(step.base))
		}
		v.active().size.Store(step.size)
		must.NoError(t, ss.refresh(l.writer.producers, v, step.end))
		if !slices.Equal(ss.offsets, step.want) {
			t.Fatalf("%+v: snapshots at %v", step, ss.offsets)
		}
	}
}

func TestSnapshotAtTheEndNeedsNoReplay(t *testing.T) {
	l, fsys := newStoredLog(t).mustRecover(t)
	fsys.calls = nil
	must.NoError(t, l.writer.restoreProducers(none, nil))
	fsys.wantCalls(t, "read", "40.snapshot")
}
