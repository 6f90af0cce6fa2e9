package replica

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/wal/ring"
)

func TestLargeAppendsAreWrittenOnceFromLevel7(t *testing.T) {
	asLeader(t, []int32{1}, func(t *testing.T, p fixture) {
		for want, level := range []int16{6, 7} {
			p.publish(metadata.FeatureLevelRecord{Level: level})
			p.write(batchOf(strings.Repeat("x", 256<<10)))
			got := 0
			_, err := ring.Inspect(p.m.cfg.fs(), p.m.cfg.commit().Dir, func(ring.Inspection) {}, func(f ring.Inspected) error {
				if f.Type == ring.InPlace {
					got++
				}
				return nil
			})
			if err != nil || got != want {
				t.Errorf("at level %d, %d appends were written once, want %d: %v", level, got, want, err)
			}
		}
	}, "min.insync.replicas", "1")
}
