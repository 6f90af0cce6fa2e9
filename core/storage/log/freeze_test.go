package log

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/test/must"
)

// The power fails at each call of a truncation at a segment's base, and of the append that follows it.
func TestLinkedSegmentsSurviveATruncation(t *testing.T) {
	for budget, done := 0, false; !done; budget++ {
		fsys := disktest.New()
		l := open(t, "/log", smallConfig(), WithFS(fsys))
		for i := range 20 {
			mustAppend(t, l, 0, batchOf(1, fmt.Sprint("old", i), 1))
		}
		var base int64
		linked := map[string][]byte{}
		must.NoError(t, l.Freeze(10, func(all []FrozenSegment) (err error) {
			if base = all[0].Base; !all[0].Splits(10) || all[0].Splits(base) || all[len(all)-1].End != 20 {
				t.Fatalf("frozen from offset 10: %+v", all)
			}
			for _, s := range all {
				name := fmt.Sprint("/aside/", s.Base)
				linked[name], err = disk.ReadFile(fsys, s.Path)
				must.NoError(t, err, fsys.Link(s.Path, name))
			}
			return fsys.SyncDir("/aside")
		}))
		fsys.Budget = budget
		if l.Truncate(base) == nil {
			_, err := l.AppendAsLeader(1, batchOf(1, "new", 1), AppendOptions{})
			done = err == nil && l.Sync(t.Context(), l.End()) == nil
		}
		fsys.Crash(rand.New(rand.NewPCG(uint64(budget), 0)))
		l = open(t, "/log", smallConfig(), WithFS(fsys))
		if got := contents(t, l); int64(len(got)) != l.End() || l.End() < base || done && got[base] != "=new/0" {
			t.Fatalf("call %d: the log ends at %d, and has %v", budget, l.End(), got)
		}
		for name, want := range linked {
			if got, err := disk.ReadFile(fsys, name); err != nil || !bytes.Equal(got, want) {
				t.Fatalf("call %d: %s has %d of %d bytes, %v", budget, name, len(got), len(want), err)
			}
		}
	}
}
