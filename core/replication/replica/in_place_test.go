package replica

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/core/storage/wal/ring"
)

func TestLargeAppendsAreWrittenOnce(t *testing.T) {
	asLeader(t, []int32{1}, func(t *testing.T, p fixture) {
		p.write(batchOf(strings.Repeat("x", 256<<10)))
		got := 0
		_, err := ring.Inspect(p.m.cfg.fs(), p.m.cfg.commit().Dir, func(ring.Inspection) {}, func(f ring.Inspected) error {
			if f.Type == ring.InPlace {
				got++
			}
			return nil
		})
		if err != nil || got != 1 {
			t.Errorf("%d appends were written once, want 1: %v", got, err)
		}
	}, "min.insync.replicas", "1")
}
