package log

import (
	"testing"

	"github.com/quorate/quorate/protocol/record"
)

func TestCompactedNamesOnlyExpiredTombstones(t *testing.T) {
	l := open(t, t.TempDir(), smallConfig())
	tombstone := record.NewBuilder()
	tombstone.Add(1000, []byte("gone"), nil)
	add := func(b record.Batch) { mustAppend(t, l, 0, b) }
	add(keyed("value", "gone"))
	add(tombstone.Bytes())
	for _, want := range []int64{0, 2} { // the first compaction only sets the tombstone's horizon
		for segments := len(l.pub.view.Load().segments); len(l.pub.view.Load().segments) == segments; {
			add(keyed("value", "other"))
		}
		policy := everything(l)
		policy.DeleteRetention = 0
		stats := mustClean(t, l, policy)
		if got, err := l.Compacted(); err != nil || got.Erased != want || got.Clean != stats.Clean || got.Opened == 0 {
			t.Errorf("got %+v, %v; want %d erased", got, err, want)
		}
	}
}
