package minfreespace

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/test/must"
)

type largeFS struct{ disk.FS }

func (largeFS) Free(string) (int64, error) { return 1000 * gib, nil }

func limitedGauge(used *atomic.Int64, p Policy) *Gauge {
	g := New(Config{FS: largeFS{}, DataDir: "/data", Records: used.Load, Used: used.Load}, slog.New(slog.DiscardHandler))
	g.Configure(p)
	return g
}

func TestLimitIsTheSizeOfTheDisk(t *testing.T) {
	for name, c := range map[string]struct {
		used, floor, limit int64
		free, wantFloor    int64
		level              Level
	}{
		"none":                 {gib, Automatic, 0, 1000 * gib, 2 * gib, Ample},
		"larger than the disk": {gib, Automatic, 2000 * gib, 1000 * gib, 2 * gib, Ample},
		"ample":                {gib, Automatic, 10 * gib, 9 * gib, gib, Ample},
		"full":                 {9*gib + 1, Automatic, 10 * gib, gib - 1, gib, Full},
		"exceeded":             {gib, Automatic, 100 * mib, 0, 25 * mib, Exhausted},
		"without a floor":      {gib - 7*mib, 0, gib, 7 * mib, 8 * mib, Full},
	} {
		var used atomic.Int64
		used.Store(c.used)
		g := limitedGauge(&used, Policy{c.floor, c.limit})
		if r := g.Reading(); r.Free != c.free || r.Floor != c.wantFloor || r.Level != c.level || r.Limited != (c.free < 1000*gib) {
			t.Errorf("%s: got %+v", name, r)
		}
		for dir, want := range map[string]int64{"/data": c.free, "/data/wal": c.free, "/database": 1000 * gib} {
			if free, err := g.FS().Free(dir); err != nil || free != want {
				t.Errorf("%s: %s has %d bytes free, want %d (%v)", name, dir, free, want, err)
			}
		}
	}
}

// Records are written once or twice, faster than files are counted or not.
func TestWritersStopAtTheFloorOfALimit(t *testing.T) {
	for _, c := range []struct {
		copies int64
		pause  time.Duration
	}{{2, 0}, {2, 10 * time.Millisecond}, {1, 10 * time.Millisecond}} {
		synctest.Test(t, func(t *testing.T) {
			var used atomic.Int64
			g := limitedGauge(&used, Policy{100 * mib, 1000 * mib})
			ctx, stop := context.WithCancel(t.Context())
			done := make(chan error)
			go func() { done <- g.Run(ctx) }()
			for used.Load() < gib && g.Admit(mib, Full) {
				used.Add(c.copies * mib)
				time.Sleep(c.pause)
			}
			if got := used.Load() / mib; got < 880 || got > 902 {
				t.Errorf("%+v: stopped at %d MiB", c, got)
			}
			used.Store(0)
			time.Sleep(recountInterval + 3*sampleInterval)
			if g.Level() != Ample {
				t.Errorf("%+v: freed space goes unnoticed: %+v", c, g.Reading())
			}
			stop()
			must.NoError(t, <-done)
		})
	}
}
