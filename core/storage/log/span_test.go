package log

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log/filecache"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/protocol/record"
	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/slow"
)

// content reads a whole span.
func content(t testing.TB, s *Span) []byte {
	t.Helper()
	b, err := io.ReadAll(io.NewSectionReader(s, 0, int64(s.Size())))
	if err != nil {
		t.Errorf("read span: %v", err)
	}
	return b
}

// TestSpanMatchesRead compares spans with Read at every offset of a multi-segment log. A second pass uses the
// cached positions.
func TestSpanMatchesRead(t *testing.T) {
	l := open(t, t.TempDir(), smallConfig())
	random := rand.New(rand.NewPCG(1, 2))
	for i := range 120 {
		mustAppend(t, l, 0, batchOf(1+random.IntN(4), "record", int64(i)))
	}
	var spans int
	for range 2 {
		for from := int64(0); from <= l.End(); from++ {
			for range 8 {
				upTo, maxBytes, minOne := random.Int64N(l.End()+2), random.IntN(900), random.IntN(2) == 0
				if random.IntN(3) == 0 {
					upTo = l.End()
				}
				want, err := l.Read(from, upTo, maxBytes, minOne)
				if err != nil {
					t.Fatal(err)
				}
				got, err := l.Span(from, upTo, maxBytes, minOne)
				if err != nil {
					t.Fatal(err)
				}
				if b := content(t, got); !bytes.Equal(b, want) {
					t.Fatalf("from %d to %d, %d bytes, minOne %v: %d bytes, want %d", from, upTo, maxBytes, minOne, len(b), len(want))
				}
				if got != nil {
					spans++
					got.Release()
				}
			}
		}
	}
	if spans == 0 {
		t.Error("no span was ever found")
	}
	if _, err := l.Span(l.End()+1, l.End()+2, 100, true); !errors.Is(err, ErrOffsetOutOfRange) {
		t.Errorf("beyond the end: got %v, want ErrOffsetOutOfRange", err)
	}
}

// TestSpanAfterTruncate checks that truncation invalidates cached positions.
func TestSpanAfterTruncate(t *testing.T) {
	l := open(t, t.TempDir(), DefaultConfig())
	for range 10 {
		mustAppend(t, l, 0, batchOf(2, "before", 1))
	}
	for from := range l.End() {
		s, err := l.Span(from, l.End(), 1<<20, true)
		if err != nil {
			t.Fatal(err)
		}
		s.Release()
	}
	if err := l.Truncate(10); err != nil {
		t.Fatal(err)
	}
	for range 10 {
		mustAppend(t, l, 1, batchOf(3, "after, and longer", 1))
	}
	for from := range l.End() {
		want, err := l.Read(from, l.End(), 1<<20, true)
		if err != nil {
			t.Fatal(err)
		}
		s, err := l.Span(from, l.End(), 1<<20, true)
		if err != nil {
			t.Fatal(err)
		}
		if got := content(t, s); !bytes.Equal(got, want) {
			t.Errorf("from %d: %d bytes, want %d", from, len(got), len(want))
		}
		s.Release()
	}
}

// TestSpanOutlivesItsSegment deletes a segment, and the whole log, while a span is open.
func TestSpanOutlivesItsSegment(t *testing.T) {
	for name, remove := range map[string]func(*Log) error{
		"retention": func(l *Log) error { return l.SetStart(l.End() - 1) },
		"reset":     func(l *Log) error { return l.Reset(l.End() + 100) },
		"delete":    func(l *Log) error { return l.Delete() },
		"close":     func(l *Log) error { return l.Close() },
	} {
		t.Run(name, func(t *testing.T) {
			l := open(t, t.TempDir(), smallConfig())
			for i := range 50 {
				mustAppend(t, l, 0, batchOf(2, "record", int64(i)))
			}
			want, err := l.Read(0, l.End(), 1<<20, true)
			if err != nil {
				t.Fatal(err)
			}
			s, err := l.Span(0, l.End(), 1<<20, true)
			if err != nil {
				t.Fatal(err)
			}
			if err := remove(l); err != nil {
				t.Fatal(err)
			}
			if got := content(t, s); !bytes.Equal(got, want) {
				t.Errorf("%d bytes, want %d", len(got), len(want))
			}
			s.Release()
			s.Release() // the second call is a no-op
			if _, err := s.ReadAt(make([]byte, 1), 0); !errors.Is(err, fs.ErrClosed) {
				t.Errorf("the file is still open after the release: got %v, want fs.ErrClosed", err)
			}
		})
	}
}

// TestSpansDuringConcurrentChanges is TestReadsDuringConcurrentChanges for spans, without the operations that remove records
// already promised to readers.
//
//test:omit portable mutate
func TestSpansDuringConcurrentChanges(t *testing.T) {
	slow.Test(t)
	l := open(t, t.TempDir(), smallConfig(), WithFiles(filecache.New(3)))
	var stop atomic.Bool
	var wg sync.WaitGroup
	for range 3 {
		wg.Go(func() {
			for !stop.Load() {
				from := max(l.Start(), l.End()-100)
				s, err := l.Span(from, l.End(), 700, true)
				if err != nil || s == nil {
					if err != nil && !errors.Is(err, ErrOffsetOutOfRange) {
						t.Errorf("span at %d: %v", from, err)
					}
					continue
				}
				next := int64(-1)
				for batch, err := range record.Split(content(t, s)) {
					if err != nil || !batch.CheckCRC() || next >= 0 && batch.BaseOffset() != next || batch.LastOffset() < from {
						t.Errorf("span at %d: invalid batch where offset %d was expected, %v", from, next, err)
						break
					}
					next = batch.LastOffset() + 1
				}
				s.Release()
			}
		})
	}
	for i := range 3000 {
		mustAppend(t, l, 0, batchOf(i%3+1, "r", int64(i)))
		if i%61 == 0 {
			if err := l.SetStart(max(l.Start(), l.End()-90)); err != nil {
				t.Error(err)
			}
		}
	}
	stop.Store(true)
	wg.Wait()
}

// BenchmarkSpan measures tail reads and random reads, for comparison with BenchmarkRead.
func BenchmarkSpan(b *testing.B) {
	l := openBench(b)
	for range 20_000 {
		if _, err := l.AppendAsLeader(0, kilobyte(-1), AppendOptions{}); err != nil {
			b.Fatal(err)
		}
	}
	for name, from := range map[string]func(i int64) int64{
		"tail":     func(int64) int64 { return l.End() - 1 },
		"anywhere": func(i int64) int64 { return i % 19_000 },
	} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for i := int64(0); b.Loop(); i += 7919 {
				s, err := l.Span(from(i), l.End(), 1<<20, true)
				if err != nil || s == nil {
					b.Fatal(err)
				}
				s.Release()
			}
		})
	}
}

// largeLog returns a log of 6 MB in batches of two records, with values of about the given size.
func largeLog(t *testing.T, valueBytes int) *rig {
	r := newRig(t, DefaultConfig())
	for r.Size() < 6<<20 {
		mustAppend(t, r.Log, 0, batchOf(2, strings.Repeat("x", valueBytes), 1))
	}
	return r
}

// readInSpans reads the whole log, and checks that the spans are whole, consecutive and nearly full.
func (r *rig) readInSpans(maxBytes, minBytes int) {
	r.t.Helper()
	for next := int64(0); next < r.End(); {
		s, err := r.Span(next, r.End(), maxBytes, true)
		must.NoError(r.t, err)
		for batch, err := range record.Split(content(r.t, s)) {
			must.NoError(r.t, err)
			wantSame(r.t, "base offset", batch.BaseOffset(), next)
			next = batch.LastOffset() + 1
		}
		last := next == r.End()
		if s.Size() > maxBytes || !last && s.Size() < minBytes || s.End() < next || s.End() > next+1 || last != (s.End() == r.End()) {
			r.t.Fatalf("span before offset %d of %d, within %d bytes: %d bytes, End is %d", next, r.End(), maxBytes, s.Size(), s.End())
		}
		s.Release()
	}
}

//test:omit race:gate
func TestLargeSpansAreWholeAndNearlyFull(t *testing.T) {
	for _, valueBytes := range []int{100, 8000, 100_000} {
		r := largeLog(t, valueBytes)
		for _, maxBytes := range []int{farBytes, 1 << 20} {
			r.readInSpans(maxBytes, maxBytes-r.cfg.IndexIntervalBytes-2*valueBytes-400)
		}
	}
}

// endsAtIndexEntry reports whether the first span of a largeLog was cut without reading a header. It then knows only
// the last offset of the next batch, which is odd.
func (r *rig) endsAtIndexEntry(maxBytes int) bool {
	r.t.Helper()
	s, err := r.Span(0, r.End(), maxBytes, true)
	must.NoError(r.t, err)
	defer s.Release()
	return s.End()%2 == 1
}

//test:omit race:gate
func TestLargeSpanReadsNoHeaderAtItsEnd(t *testing.T) {
	const firstPage, secondPage, rest = 1 << 20, 3 << 20, 5800 << 10
	r := largeLog(t, pagedValueBytes)
	wantSame(t, "entries in the index file", r.segment(0).offsets.buffer.Load().flushed, 2*pageEntries)
	check := func(when string, sizes ...int) {
		t.Helper()
		for _, maxBytes := range sizes {
			wantSame(t, fmt.Sprint(when, ", ", maxBytes, " bytes"), r.endsAtIndexEntry(maxBytes), true)
		}
	}
	check("appended", firstPage, secondPage, rest)
	must.NoError(t, r.segment(0).flushIndexes())
	check("flushed, as by a roll", firstPage, secondPage, rest)
	for range 2 * pageEntries {
		mustAppend(t, r.Log, 0, batchOf(2, strings.Repeat("x", pagedValueBytes), 1))
	}
	check("flushed across pages", rest, 7<<20, 8<<20, 11000<<10)
	must.NoError(t, r.Truncate(2*(pageEntries+200)))
	check("truncated", firstPage)
	r.readInSpans(secondPage, secondPage-20_000)
}

// pagedValueBytes gives every batch of a largeLog an index entry, and its index two pages in the file.
const pagedValueBytes = 2500

//test:omit race:gate
func TestLargeSpansSurviveDamageToTheRunningIndex(t *testing.T) {
	for field, damage := range map[string]func(entry []byte){
		"position": func(entry []byte) { entry[7] ^= 1 },
		"offset":   func(entry []byte) { entry[3] &^= 6 }, // a low End would hide aborted transactions
	} {
		for _, page := range []int{0, 1} {
			t.Run(fmt.Sprint(field, " in page ", page), func(t *testing.T) {
				r := largeLog(t, pagedValueBytes)
				file := r.segment(0).offsets.file
				entries, at := make([]byte, bufferEntries*logfile.OffsetEntrySize), int64(page*bufferEntries*logfile.OffsetEntrySize)
				_, err := file.ReadAt(entries, at)
				must.NoError(t, err)
				for entry := range slices.Chunk(entries, logfile.OffsetEntrySize) {
					damage(entry)
				}
				_, err = file.WriteAt(entries, at)
				must.NoError(t, err)
				r.readInSpans(1<<20, 1<<20-20_000)
			})
		}
	}
}

func TestLargeSpansCheckAnIndexFromAnEarlierProcess(t *testing.T) {
	r := largeLog(t, 8000)
	name := r.segment(0).offsets.file.Name()
	must.NoError(t, r.Close())
	index, err := disk.ReadFile(r.fs, name)
	must.NoError(t, err)
	for end := 2 * logfile.OffsetEntrySize; end < len(index)/2; end += logfile.OffsetEntrySize {
		index[end-1] ^= 1 // the position of an entry that Open does not check
	}
	putFile(t, r.fs, name, index)
	r.open()
	r.readInSpans(1<<20, 1<<20-20_000)
}
