package log

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/protocol/record"
	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/slow"
)

// deletingLog has a segment for each record. Offsets 3 and 4 delete the keys of offsets 0 and 2.
func deletingLog(t *testing.T, fsys *disktest.FS) *Log {
	cfg := smallConfig()
	cfg.SegmentBytes = 100
	l := open(t, "/t", cfg, WithFS(fsys))
	for offset, key := range []byte("kajkjbc") {
		b, value := record.NewBuilder(), []byte("value")
		if offset == 3 || offset == 4 {
			value = nil
		}
		b.Add(1, []byte{key}, value)
		mustAppend(t, l, 0, b.Bytes())
	}
	mustSync(t, l)
	return l
}

func removeTombstones(t *testing.T, l *Log) {
	mustClean(t, l, CleanPolicy{UpTo: 5, MapBytes: 1 << 10})
	mustClean(t, l, CleanPolicy{UpTo: 6, MapBytes: 1 << 10})
}

// wantDeleted fails if a deletingLog serves a value and has a gap in place of its tombstone.
func wantDeleted(t *testing.T, l *Log) {
	t.Helper()
	for value, tombstone := range map[int64]int64{0: 3, 2: 4} {
		v, _ := l.Read(value, value+1, 1, true)
		b, err := l.Read(tombstone, tombstone+1, 1, true)
		if len(v) > record.HeaderSize && err == nil && len(b) <= record.HeaderSize {
			t.Fatalf("offset %d has outlived its tombstone", value)
		}
	}
}

func repairCompacted(t *testing.T, own *Log, policy RepairPolicy) error {
	policy.Compacted = true
	return own.Repair(t.Context(), policy)
}

//test:omit race portable
func TestARecopyIsOneStep(t *testing.T) {
	slow.Test(t)
	for _, ownCompacted := range []bool{false, true} {
		for budget, done := 0, false; !done && !t.Failed(); budget++ {
			t.Run(fmt.Sprint(ownCompacted, budget), func(t *testing.T) {
				fsys := disktest.New()
				own, other := deletingLog(t, fsys), deletingLog(t, disktest.New())
				if ownCompacted {
					removeTombstones(t, own)
				} else {
					mustClean(t, own, CleanPolicy{UpTo: 1, MapBytes: 1 << 10})
					removeTombstones(t, other)
				}
				fsys.Rot(logfile.Name("/t", 2, logfile.LogSuffix), 30, 1)
				wantSame(t, "damaged ranges", len(scrubbed(t, own)), 1)
				fsys.Budget = budget
				done = repairCompacted(t, own, copyingFrom(own, other)) == nil
				fsys.Crash(rand.New(rand.NewPCG(uint64(budget), 0)))
				fsys.Budget = -1
				own = open(t, "/t", smallConfig(), WithFS(fsys), WithTolerance(Tolerance{}))
				wantDeleted(t, own)
				scrubbed(t, own)
				must.NoError(t, repairCompacted(t, own, copyingFrom(own, other)))
				wantDeleted(t, own)
				got := contents(t, own)
				wantSame(t, "live records", got[1]+got[5]+got[6], "a=valueb=valuec=value")
				wantSame(t, "needs repair", own.NeedsRepair(), false)
			})
		}
	}
}

func TestARecopyNoticesThatItsSourceIsCompacted(t *testing.T) {
	for calls := range 12 {
		fsys := disktest.New()
		own, other := deletingLog(t, fsys), deletingLog(t, disktest.New())
		removeTombstones(t, own)
		fsys.Rot(logfile.Name("/t", 2, logfile.LogSuffix), 30, 1)
		scrubbed(t, own)
		policy := copyingFrom(own, other)
		source := policy.Others[0]
		policy.Others[0] = func(ctx context.Context, from, to int64) (Piece, error) {
			calls--
			if calls == -1 {
				removeTombstones(t, other)
			}
			return source(ctx, from, to)
		}
		if repairCompacted(t, own, policy) != nil {
			must.NoError(t, repairCompacted(t, own, policy))
		}
		wantSame(t, "needs repair", own.NeedsRepair(), false)
		wantDeleted(t, own)
	}
}
