package log

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"testing"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log/filecache"
	"github.com/quorate/quorate/protocol/record"
	"github.com/quorate/quorate/test/must"
)

// placed gives b a position in a leader's log.
func placed(base int64, epoch int32, b record.Batch) record.Batch {
	b.SetBaseOffset(base)
	b.SetLeaderEpoch(epoch)
	return b
}

// stamped returns a batch with one record for each timestamp.
func stamped(timestamps ...int64) record.Batch {
	b := record.NewBuilder()
	for _, ts := range timestamps {
		b.Add(ts, []byte("k"), []byte("v"))
	}
	return b.Bytes()
}

// only compacts b to the records at the given offsets.
func only(t *testing.T, b record.Batch, offsets ...int64) record.Batch {
	keep := func(r record.Record) bool { return slices.Contains(offsets, r.Offset) }
	out, _, err := b.Filter(nil, record.Filter{Keep: keep, KeepEmpty: true}, record.DefaultDecompressLimits())
	must.NoError(t, err)
	return out
}

// logModel holds the batches of each segment, and answers queries by walking through all of them.
type logModel [][]record.Batch

// sparseLog returns a compacted log with gaps, thinned and empty batches, and unordered timestamps.
func sparseLog(t *testing.T) (*rig, logModel) {
	m := logModel{{
		placed(0, 0, stamped(0, 2)),
		placed(2, 0, stamped(1)),
		placed(3, 0, only(t, stamped(4, 3), 0)),
		placed(5, 0, only(t, stamped(5, 5))),
		placed(9, 0, stamped(6, 4)),
		placed(11, 1, stamped(7)),
		placed(12, 1, stamped(7, 8)),
		placed(14, 1, only(t, stamped(30))),
	}, {
		placed(16, 1, only(t, stamped(9, 9, 10), 1)),
		placed(19, 2, stamped(11)),
		placed(20, 2, stamped(3, 12)),
		placed(22, 2, stamped(13)),
		placed(23, 2, stamped(15, 15)),
	}, {
		placed(25, 2, stamped(14)),
		placed(26, 2, stamped(15, 2)),
		placed(29, 2, only(t, stamped(2))),
	}}
	cfg := DefaultConfig()
	cfg.IndexIntervalBytes = 100
	r := newRig(t, cfg)
	for i, batches := range m {
		if i > 0 {
			mustRoll(t, r.Log)
		}
		must.NoError(t, errorOf(copyInto(r.Log, slices.Concat(batches...))))
	}
	return r, m
}

// read returns what Read should, and the range in which Span.End may lie.
func (m logModel) read(from, upTo int64, maxBytes int, minOne bool) (out []byte, least, most int64) {
	for _, batches := range m {
		for i, b := range batches {
			if b.LastOffset() < from {
				continue
			}
			fits := len(out)+len(b) <= maxBytes || minOne && out == nil
			if from >= upTo || b.BaseOffset() >= upTo || !fits || i == 0 && out != nil {
				return out, least, b.BaseOffset()
			}
			out, least = append(out, b...), min(b.LastOffset()+1, upTo)
		}
	}
	return out, least, least
}

// first returns the first record that matches, and its batch; nil if there is none.
func (m logModel) first(match func(record.Record) bool) (record.Record, record.Batch) {
	for _, b := range slices.Concat(m...) {
		for r := range b.Records(record.DefaultDecompressLimits()) {
			if match(r) {
				return r, b
			}
		}
	}
	return record.Record{}, nil
}

func (r *rig) wantIntactIndexes() {
	r.t.Helper()
	for _, s := range r.pub.view.Load().segments {
		if s.indexDamaged.Load() {
			r.t.Fatalf("the intact index of %s counts as damaged", s.name())
		}
	}
}

func TestReadAndSpanMatchTheModel(t *testing.T) {
	r, m := sparseLog(t)
	one, two := len(stamped(1)), len(stamped(1, 1))
	compare := func(from, upTo int64, maxBytes int, minOne bool) {
		want, least, most := m.read(from, upTo, maxBytes, minOne)
		got, readErr := r.AppendRead([]byte("x"), from, upTo, maxBytes, minOne)
		span, spanErr := r.Span(from, upTo, maxBytes, minOne)
		if err := errors.Join(readErr, spanErr); err != nil || string(got) != "x"+string(want) || !bytes.Equal(content(t, span), want) ||
			(span == nil) != (want == nil) || span.End() < least || span.End() > most {
			t.Fatalf("%d to %d, limit %d, minOne %v: read %d bytes, span of %d up to %d, %v; want %d bytes up to between %d and %d",
				from, upTo, maxBytes, minOne, len(got)-1, span.Size(), span.End(), err, len(want), least, most)
		}
		if span != nil {
			span.Release()
		}
	}
	for from := range r.End() + 1 {
		for upTo := from; upTo <= r.End()+1; upTo++ {
			for _, maxBytes := range []int{0, one, one + two - 1, one + two, 2*one + two, 1000} {
				compare(from, upTo, maxBytes, false)
			}
			compare(from, upTo, one, true)
		}
		r.wantIntactIndexes()
		r.restart()
	}
}

func TestNextRecordMatchesTheModel(t *testing.T) {
	r, m := sparseLog(t)
	for from := range r.End() + 1 {
		_, b := m.first(func(r record.Record) bool { return r.Offset >= from })
		for upTo := range r.End() + 2 {
			want := from
			if b != nil && b.BaseOffset() < upTo {
				want = max(from, b.BaseOffset())
			}
			if got, err := r.NextRecord(from, upTo); got != want || err != nil {
				t.Fatalf("NextRecord(%d, %d) = %d, %v; want %d", from, upTo, got, err, want)
			}
		}
		r.restart()
	}
}

const noRecordForTime = "-1 -1 -1 false <nil>"

func TestOffsetForTimeMatchesTheModel(t *testing.T) {
	r, m := sparseLog(t)
	for start := range r.End() + 1 {
		must.NoError(t, r.SetStart(start))
		for ts := range int64(17) {
			want := noRecordForTime
			if found, b := m.first(func(r record.Record) bool { return r.Offset >= start && r.Timestamp >= ts }); b != nil {
				want = fmt.Sprint(found.Offset, found.Timestamp, b.LeaderEpoch(), true, nil)
			}
			if got := fmt.Sprint(r.OffsetForTime(ts)); got != want {
				t.Fatalf("start %d, time %d: got %s, want %s", start, ts, got, want)
			}
		}
		r.wantIntactIndexes()
		r.restart()
	}
}

func TestZeroIsATimestamp(t *testing.T) {
	r := newRig(t, smallConfig())
	r.seal(stamped(record.NoTimestamp))
	wantSame(t, "without timestamps", fmt.Sprint(r.MaxTimestamp()), noRecordForTime)
	r.seal(stamped(0))
	wantSame(t, "with timestamp 0", fmt.Sprint(r.MaxTimestamp()), "1 0 0 true <nil>")
}

func TestMaxTimestampIgnoresDeletedRecords(t *testing.T) {
	r := newRig(t, DefaultConfig())
	must.NoError(t, errorOf(copyInto(r.Log, slices.Concat(stamped(9, 8, 3), placed(3, 0, only(t, stamped(7))), placed(4, 0, stamped(6, 1))))))
	mustRoll(t, r.Log)
	r.seal(stamped(2, 0, record.NoTimestamp))
	for start, want := range []int64{0, 1, 4, 4, 4, 6, 6, 7, -1, -1} {
		must.NoError(t, r.MoveStart(int64(start)))
		if got, _, _, found, err := r.MaxTimestamp(); got != want || found != (want >= 0) || err != nil {
			t.Errorf("start %d: offset %d, %v, %v; want %d", start, got, found, err, want)
		}
	}
}

func wantSame[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %+v, want %+v", what, got, want)
	}
}

func TestTruncateMatchesTheModel(t *testing.T) {
	for _, tc := range []struct{ start, to, wantStart, wantEnd int64 }{
		{0, 0, 0, 0},
		{0, 1, 0, 0},
		{0, 9, 0, 7},
		{0, 16, 0, 15},
		{0, 30, 0, 30},
		{1, 1, 0, 0}, // the start is inside the removed batch
		{8, 8, 8, 8}, // the start is in a gap
		{2, 2, 2, 2},
		{10, 10, 9, 9},
	} {
		r, _ := sparseLog(t)
		must.NoError(t, r.SetStart(tc.start))
		must.NoError(t, r.Truncate(tc.to))
		wantSame(t, fmt.Sprintf("%+v", tc), [2]int64{r.Start(), r.End()}, [2]int64{tc.wantStart, tc.wantEnd})
	}
}

func TestSpanIsAReaderAt(t *testing.T) {
	r, m := sparseLog(t)
	want := m[0][1]
	span, err := r.Span(2, 3, 1000, false)
	must.NoError(t, err)
	defer span.Release()
	for at := range len(want) + 1 {
		p := make([]byte, 10)
		n, err := span.ReadAt(p, int64(at))
		if !bytes.Equal(p[:n], want[at:min(at+10, len(want))]) || errors.Is(err, io.EOF) != (n < 10) {
			t.Errorf("at %d: %d bytes, %v", at, n, err)
		}
	}
	var empty *Span
	wantSame(t, "reading a nil span", errorOf(empty.ReadAt(make([]byte, 1), 0)), io.EOF)
	wantSame(t, "file of a nil span", fmt.Sprint(empty.File()), "<nil> 0 false")
}

// Tailing readers share a few positions, so serving them needs no search.
func TestRepeatedSpansReadOnlyTheirBatches(t *testing.T) {
	r, _ := sparseLog(t)
	r.restart()
	for _, q := range [][2]int64{{0, 3}, {11, 14}, {26, 30}} {
		must.NoError(t, errorOf(r.Span(q[0], q[1], 1000, true)))
		before := r.fs.reads
		must.NoError(t, errorOf(r.Span(q[0], q[1], 1000, true)))
		wantSame(t, fmt.Sprint("reads for offsets ", q), r.fs.reads-before, 1)
	}
}

// rot changes batch i of a segment on disk, and returns its position.
func (r *rig) rot(m logModel, segment, i int, change func(record.Batch)) int64 {
	at, b := int64(len(slices.Concat(m[segment][:i]...))), slices.Clone(m[segment][i])
	change(b)
	f, err := r.fs.OpenFile(r.segment(segment).name(), os.O_RDWR)
	must.NoError(r.t, err)
	must.NoError(r.t, joinClose(errorOf(f.WriteAt(b, at)), f))
	return at
}

func breakCRC(b record.Batch)    { b[20] ^= 1 }
func breakMagic(b record.Batch)  { b[16] = 9 }
func breakLength(b record.Batch) { b[11] = 5 }
func breakEpoch(b record.Batch)  { b.SetLeaderEpoch(9) }

func wantCorruptAt(t *testing.T, what string, err error, at int64) {
	t.Helper()
	if c, ok := errors.AsType[*CorruptError](err); !ok || c.Offset != at {
		t.Errorf("%s: got %v, want damage at byte %d", what, err, at)
	}
}

func TestReadersLocateDamageInEveryBatch(t *testing.T) {
	_, m := sparseLog(t)
	for s, batches := range m {
		for i, b := range batches {
			for name, change := range map[string]func(record.Batch){"CRC": breakCRC, "magic": breakMagic, "epoch": breakEpoch, "length": breakLength} {
				r, _ := sparseLog(t)
				r.restart()
				at, what := r.rot(m, s, i, change), fmt.Sprintf("%s at offset %d", name, b.BaseOffset())
				if i > 0 {
					must.NoError(t, errorOf(r.Read(batches[i-1].BaseOffset(), r.End(), 1, true)))
				}
				if i > 0 {
					span, err := r.Span(batches[0].BaseOffset(), r.End(), 1000, true)
					must.NoError(t, err)
					wantSame(t, "bytes before "+what, int64(span.Size()), at)
				}
				wantCorruptAt(t, "span, "+what, errorOf(r.Span(b.BaseOffset(), r.End(), 1000, true)), at)
				wantCorruptAt(t, "read, "+what, errorOf(r.AppendRead([]byte("x"), b.BaseOffset(), r.End(), 1000, true)), at)
				if b.Count() == 0 {
					wantCorruptAt(t, "next record, "+what, errorOf(r.NextRecord(b.BaseOffset(), r.End())), at)
				}
			}
		}
	}
}

// No CRC covers the base offset. Each case moves a batch just far enough to collide with a neighbor.
func TestReadersRefuseShiftedBatches(t *testing.T) {
	for name, tc := range map[string]struct {
		segment, batch   int
		base, from, upTo int64
	}{
		"into the previous batch":      {0, 1, 1, 2, 30},
		"into the next batch":          {0, 1, 3, 2, 3},
		"into the next segment":        {0, 7, 15, 14, 15},
		"past the end of the log":      {2, 2, 30, 29, 30},
		"out of the range to be read":  {1, 1, 20, 19, 20},
		"into the previous segment":    {2, 0, 24, 25, 30},
		"first batch into the second":  {0, 0, 1, 0, 1},
		"into the last of its segment": {0, 6, 13, 12, 13},
	} {
		r, m := sparseLog(t)
		r.restart()
		r.rot(m, tc.segment, tc.batch, func(b record.Batch) { b.SetBaseOffset(tc.base) })
		for _, err := range []error{errorOf(r.Span(tc.from, tc.upTo, 1000, true)), errorOf(r.Read(tc.from, tc.upTo, 1000, true))} {
			if !errors.Is(err, ErrDamaged) {
				t.Errorf("%s: got %v, want ErrDamaged", name, err)
			}
		}
	}
}

// An apparent gap may be caused by damage to the previous batch. Other readers start at the nearest index entry.
func TestOnlyReadersInAGapVerifyTheBatchBeforeIt(t *testing.T) {
	r, m := sparseLog(t)
	r.restart()
	at := r.rot(m, 0, 3, breakCRC)
	must.NoError(t, errorOf(r.Read(9, 30, 1000, true)))
	wantCorruptAt(t, "read", errorOf(r.Read(8, 30, 1000, true)), at)
	wantCorruptAt(t, "span", errorOf(r.Span(8, 30, 1000, true)), at)
}

func TestLookupsSurviveEveryWrongIndexEntry(t *testing.T) {
	for entry := range int64(3) {
		for _, field := range []int64{3, 7} { // the low bytes of offset and position
			r, m := sparseLog(t)
			r.restart()
			flipByte(t, r.fs, r.segment(0).offsets.file.Name(), 8*entry+field)
			for maxBytes := 100; maxBytes < 600; maxBytes += 50 {
				want, _, _ := m.read(0, 30, maxBytes, false)
				span, err := r.Span(0, 30, maxBytes, false)
				must.NoError(t, err)
				wantSame(t, "span size", span.Size(), len(want))
				span.Release()
			}
			wantSame(t, "damage noticed", r.segment(0).indexDamaged.Load(), true)
		}
	}
	r, _ := sparseLog(t)
	r.restart()
	flipBit(t, r.fs, r.segment(1).times.file.Name(), 7*8+2) // the first entry says 8 instead of 12
	wantSame(t, "time 11", fmt.Sprint(r.OffsetForTime(11)), "19 11 2 true <nil>")
	flipBit(t, r.fs, r.segment(0).times.file.Name(), 7*8+2) // 0 instead of 4
	wantSame(t, "time 1", fmt.Sprint(r.OffsetForTime(1)), "1 2 0 true <nil>")
}

func TestReadersDoNotSkipTheDamagedEndOfASegment(t *testing.T) {
	r, m := sparseLog(t)
	r.restart()
	at := r.rot(m, 1, 4, func(b record.Batch) { b[26] = 0 }) // the last offset becomes 23
	wantCorruptAt(t, "read", errorOf(r.Read(24, 30, 1000, true)), at)
	wantCorruptAt(t, "span", errorOf(r.Span(24, 30, 1000, true)), at)
}

func TestTimeLookupStartsAtTheIndexEntry(t *testing.T) {
	r, m := sparseLog(t)
	r.rot(m, 0, 0, breakMagic)
	wantSame(t, "time 8", fmt.Sprint(r.OffsetForTime(8)), "13 8 1 true <nil>")
}

func TestTruncateRemovesADamagedBatch(t *testing.T) {
	r, m := newRig(t, DefaultConfig()), logModel{{stamped(1), stamped(1)}}
	r.seal(m[0][0], m[0][1])
	r.rot(m, 0, 1, func(b record.Batch) { b.SetBaseOffset(5) })
	must.NoError(t, r.Truncate(1))
	wantSame(t, "end", r.End(), 1)
}

// The kernel cannot send bytes that are still in the process.
func TestSpanFileHasTheBufferedBytes(t *testing.T) {
	f := filecache.New(1).LazyCreate(disk.OS{}, t.TempDir()+"/segment")
	defer f.Close()
	must.NoError(t, f.Append([]byte("abc"), 0))
	h, err := f.Hold()
	must.NoError(t, err)
	span := &Span{file: h, at: 1, size: 2}
	defer span.Release()
	_, at, ok := span.File()
	if got, err := os.ReadFile(f.Name()); !ok || at != 1 || string(got) != "abc" {
		t.Errorf("position %d, %v; the file has %q, %v", at, ok, got, err)
	}
}
