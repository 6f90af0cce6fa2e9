package log

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/protocol/record"
)

func TestProducersAtAnEarlierOffset(t *testing.T) {
	l := open(t, "/log", smallConfig(), WithFS(disktest.New()))
	states := map[int64][]byte{}
	for i := range int32(60) {
		mustAppend(t, l, 0, txnBatchOf(2, "a", int64(i%3), 0, i/3*2))
		if i%7 == 0 {
			mustAppend(t, l, 0, record.NewMarker(record.Marker{}, int64(i%3), 0, 1))
		}
		states[l.End()] = l.writer.producers.Snapshot()
	}
	for offset, want := range states {
		if got, err := l.ProducersAt(offset); !bytes.Equal(got, want) {
			t.Errorf("offset %d: got %x, %v; want %x", offset, got, err, want)
		}
	}
}

func TestSeedSurvivesPowerCuts(t *testing.T) {
	leader := open(t, "/log", smallConfig(), WithFS(disktest.New()))
	mustAppend(t, leader, 0, txnBatchOf(2, "a", 7, 0, 0))
	snapshot := leader.writer.producers.Snapshot()
	const start, crashesPerCall = 100, 8
	for cut, finished := 0, false; !finished; cut++ {
		fsys := disktest.New()
		l := open(t, "/log", smallConfig(), WithFS(fsys))
		mustAppend(t, l, 0, producerBatchOf(2, "b", 8, 0, 0))
		fsys.Budget = cut / crashesPerCall
		finished = l.Seed(start, snapshot) == nil
		fsys.Crash(rand.New(rand.NewPCG(uint64(cut), 0)))
		l = open(t, "/log", smallConfig(), WithFS(fsys))
		if seeded := l.End() == start; seeded != l.InTransaction(7, 0) || finished && !seeded {
			t.Fatalf("cut %d: the log ends at %d with the producers %+v", cut, l.End(), l.Producers())
		}
	}
}
