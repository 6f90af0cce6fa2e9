package minfreespace

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/core/storage/disk"
)

const mib, gib = 1 << 20, 1 << 30

type sizedFS struct {
	disk.FS
	free     int64
	measured int
}

func (f *sizedFS) Free(string) (int64, error) {
	f.measured++
	return f.free, nil
}

func gaugeOn(free int64, p Policy) (*Gauge, *sizedFS) {
	fsys := &sizedFS{free: free}
	g := New(Config{FS: fsys, Records: func() int64 { return 0 }}, slog.New(slog.DiscardHandler))
	g.Configure(p)
	return g, fsys
}

func TestDefaultFloor(t *testing.T) {
	for name, c := range map[string]struct{ size, free, records, want int64 }{
		"large and empty":      {1000 * gib, 1000 * gib, 0, 2 * gib},
		"large and full":       {1000 * gib, gib, 999 * gib, 2 * gib},
		"medium":               {10 * gib, 3 * gib, 7 * gib, gib},
		"small":                {300 * mib, 300 * mib, 0, 64 * mib},
		"tiny":                 {64 * mib, 64 * mib, 0, 16 * mib},
		"a nearly full laptop": {1000 * gib, 300 * mib, 0, 64 * mib},
	} {
		if got := DefaultFloor(c.size, c.free, func() int64 { return c.records }); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

func TestLevelsEndAboveWhereTheyBegin(t *testing.T) {
	g, fsys := gaugeOn(300*mib, Policy{Floor: Automatic})
	for _, step := range []struct {
		free int64
		want Level
	}{{128, Ample}, {127, Low}, {64, Low}, {63, Full}, {31, Critical}, {7, Exhausted}, {10, Critical}, {79, Full}, {80, Low}, {159, Low}, {160, Ample}} {
		fsys.free = step.free * mib
		if got := g.measure().Level; got != step.want {
			t.Errorf("%d MiB free: level %d, want %d", step.free, got, step.want)
		}
	}
}

func TestPolicies(t *testing.T) {
	for p, want := range map[Policy]Level{{Floor: 0}: Ample, {Floor: Automatic}: Full, {Floor: 1<<63 - 1}: Full} {
		if g, _ := gaugeOn(50*mib, p); g.Level() != want || g.Admit(mib, Full) != (want == Ample) {
			t.Errorf("%+v: level %d, want %d", p, g.Level(), want)
		}
	}
}

func TestWritersStopAtTheFloorBetweenSamples(t *testing.T) {
	g, fsys := gaugeOn(10*gib, Policy{Floor: 64 * mib})
	if g.Admit(6*gib, Full) {
		t.Error("admitted a write that does not fit twice")
	}
	for fsys.free > 0 && g.Admit(mib, Full) {
		fsys.free -= copies * mib
	}
	if fsys.free >= 64*mib || fsys.free < 60*mib || fsys.measured > 10 {
		t.Errorf("stopped with %d MiB free, after %d measurements", fsys.free/mib, fsys.measured)
	}
}

func TestPeersAreForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p Peers
		p.Hear(1, Full, time.Second)
		p.Hear(2, Critical, time.Second)
		p.Hear(1, Low, time.Second)
		if p.Level(1) != Ample || p.Level(2) != Critical || !p.AnyFull() {
			t.Errorf("got %v", p.notices())
		}
		time.Sleep(time.Second)
		if p.AnyFull() {
			t.Error("a silent broker is still full")
		}
	})
}

func BenchmarkAdmit(b *testing.B) {
	g, _ := gaugeOn(1000*gib, Policy{Floor: Automatic})
	for b.Loop() {
		g.Admit(1000, Full)
	}
}
