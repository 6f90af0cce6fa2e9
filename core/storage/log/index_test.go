package log

import (
	"testing"

	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/core/storage/log/filecache"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/test/must"
)

// TestIndexSearch looks up every entry in indexes sized around two thresholds: where entries move to the file, and
// where a search reads more than a page.
func TestIndexSearch(t *testing.T) {
	for _, n := range []int{0, 1, 7, 8, 9, bufferEntries - 1, bufferEntries, bufferEntries + 1, 2*bufferEntries + 3, 5 * bufferEntries} {
		x := newIndex(filecache.New(1).LazyCreate(disktest.New(), "/i"), logfile.OffsetEntrySize, 0)
		for i := range n {
			if err := x.appendOffset(int64(10*i), int64(i)); err != nil {
				t.Fatal(err)
			}
		}
		if x.count() != n {
			t.Fatalf("%d entries: count is %d", n, x.count())
		}
		for i := range n {
			for _, off := range []int{0, 5} {
				at := uint32(10*i + off)
				e, err := x.last(func(e logfile.IndexEntry) bool { return e.Relative > at })
				if err != nil || int(e.Position) != i {
					t.Fatalf("%d entries: %d is at %d, %v; want %d", n, at, e.Position, err, i)
				}
			}
		}
		for _, keep := range []int{0, 1, n / 2, n - 1, n} {
			if keep < 0 || keep > n {
				continue
			}
			if got := x.truncated(keep).count(); got != keep {
				t.Errorf("%d entries truncated to %d: got %d", n, keep, got)
			}
		}
	}
}

// TestIndexIsAheadOfTheLog reads while an append has written its index entries but not yet published its bytes. The
// index must not be mistaken for corrupt, or every read would scan from the start of the segment.
func TestIndexIsAheadOfTheLog(t *testing.T) {
	for _, again := range []bool{false, true} { // after reopening, the entries are checked against the log
		fsys := disktest.New()
		cfg := smallConfig()
		cfg.SegmentBytes = 1 << 20
		l := open(t, "/t", cfg, WithFS(fsys))
		for i := range 20 {
			mustAppend(t, l, 0, batchOf(1, "before", int64(i)))
		}
		if again {
			must.NoError(t, l.Close())
			l = open(t, "/t", cfg, WithFS(fsys))
		}
		s, end := l.pub.view.Load().active(), l.End()
		at := s.size.Load()
		for i := range int64(5) { // as writeRun does
			b := batchOf(1, "under way", 1_000+i)
			b.SetBaseOffset(end + i)
			must.NoError(t, s.note(b, at, cfg.IndexIntervalBytes))
			at += int64(b.Size())
		}
		if b, err := l.Read(end-1, end, 1<<20, true); err != nil || len(b) == 0 {
			t.Errorf("read the last batch: %d bytes, %v", len(b), err)
		}
		for _, maxBytes := range []int{1, 1 << 20} {
			span, err := l.Span(end-3, end, maxBytes, true)
			if err != nil || span.Size() == 0 {
				t.Fatalf("the last batches in %d bytes: %d bytes, %v", maxBytes, span.Size(), err)
			}
			span.Release()
		}
		if _, _, _, found, err := l.OffsetForTime(1_001); found || err != nil {
			t.Errorf("a time after the last batch is found: %t, %v", found, err)
		}
		if s.indexDamaged.Load() {
			t.Error("the intact index was marked as damaged")
		}
		must.NoError(t, l.Close())
	}
}
