package log

import (
	"encoding/binary"
	"errors"
	"io"
	"math"
	"slices"
	"testing"

	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/core/storage/log/filecache"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/protocol/record"
	"github.com/quorate/quorate/test/must"
)

// countingIndex returns an offset index with the entries 0 to n-1.
func countingIndex(t *testing.T, n int64) (*index, *probedFS) {
	t.Helper()
	fsys := &probedFS{FS: disktest.New()}
	x := newIndex(filecache.New(1).LazyCreate(fsys, "/i"), logfile.OffsetEntrySize, 0)
	for i := range n {
		must.NoError(t, x.appendOffset(i, i))
	}
	return x, fsys
}

func TestIndexEntriesMustFit31Bits(t *testing.T) {
	for n, fits := range map[int64]bool{-1: false, 0: true, math.MaxInt32: true, math.MaxInt32 + 1: false} {
		x, times := newIndex(nil, logfile.OffsetEntrySize, 0), newIndex(nil, logfile.TimeEntrySize, 0)
		for i, err := range []error{x.appendOffset(n, 1), x.appendOffset(1, n), times.appendTime(1, n)} {
			if (err == nil) != fits {
				t.Errorf("%d in field %d: got %v", n, i, err)
			}
		}
	}
}

func TestIndexIsWrittenAndReadInPages(t *testing.T) {
	x, fsys := countingIndex(t, 2*bufferEntries+1)
	fsys.wantCalls(t, "write", "i i")
	must.NoError(t, errors.Join(x.syncFlushed(), x.syncFlushed()))
	fsys.wantCalls(t, "sync", "i")
	for offset, reads := range map[uint32]string{3: "i i", bufferEntries + 3: "i i", 2 * bufferEntries: ""} {
		fsys.calls = nil
		n, _, err := x.search(func(e logfile.IndexEntry) bool { return e.Relative > offset })
		if err != nil || n != int(offset)+1 {
			t.Errorf("%d entries up to %d, %v", n, offset, err)
		}
		fsys.wantCalls(t, "read", reads)
	}
	must.NoError(t, errors.Join(x.flush(), x.file.Truncate(3)))
	if _, _, err := x.lastEntry(); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("short file: got %v, want io.ErrUnexpectedEOF", err)
	}
}

func TestIndexFillsItsBufferBeforeGrowing(t *testing.T) {
	x, _ := countingIndex(t, 9)
	tail := x.buffer.Load()
	for i := int64(9); i < 16; i++ {
		must.NoError(t, x.appendOffset(i, i))
	}
	if x.buffer.Load() != tail {
		t.Error("the buffer was replaced while it had room")
	}
}

func TestTruncatedIndexKeepsItsPrefix(t *testing.T) {
	for _, keep := range []int{3, bufferEntries, bufferEntries + 10} {
		x, _ := countingIndex(t, bufferEntries+20)
		x = x.truncated(keep)
		must.NoError(t, errors.Join(x.cut(), x.flush()))
		size, err := x.size()
		must.NoError(t, err)
		if e, _, err := x.lastEntry(); err != nil || int(e.Relative) != keep-1 || size != int64(keep*x.width) {
			t.Errorf("%d entries: %d bytes that end with %+v, %v", keep, size, e, err)
		}
	}
}

func TestSegmentIndexesOnceTheIntervalIsExceeded(t *testing.T) {
	cfg := storedConfig()
	cfg.IndexIntervalBytes = len(batchOf(1, "r", 0))
	l := open(t, "/t", cfg, WithFS(disktest.New()))
	for range 2*bufferEntries + 3 {
		mustAppend(t, l, 0, batchOf(1, "r", 0))
	}
	s := l.pub.view.Load().active()
	if s.offsets.count() != bufferEntries+1 || s.times.count() != 1 || s.times.buffer.Load().flushed != 1 {
		t.Errorf("%d offset entries, %d time entries", s.offsets.count(), s.times.count())
	}
}

func TestTruncatedSegmentMatchesARecoveredOne(t *testing.T) {
	s := newStoredLog(t)
	for end := int64(33); end < 40; end++ {
		l, fsys := s.mustRecover(t)
		must.NoError(t, l.Truncate(end))
		want, _ := s.edited(notClosed, withBatchField(end, batchCRCField, 0)).mustRecover(t)
		if got, want := describeSegments(l)+describeRecords(t, l), describeSegments(want)+describeRecords(t, want); got != want {
			t.Errorf("end %d: got\n%swant\n%s", end, got, want)
		}
		fsys.wantWarnings(t)
		if !slices.Contains(fsys.calls, "sync 30.log") {
			t.Errorf("end %d: the segment was not synced", end)
		}
	}
}

func TestReopenedSegmentAgesFromItsTimestamps(t *testing.T) {
	for name, tt := range map[string]struct {
		timestamps []int64
		want       int64
		warnings   []string
	}{
		"empty":        {want: record.NoTimestamp},
		"zero":         {timestamps: []int64{0, record.NoTimestamp}},
		"no timestamp": {[]int64{record.NoTimestamp}, storedClock().UnixMilli(), []string{"rebuilding index"}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newStoredLog(t).edited(withoutFiles(""))
			l, fsys := s.mustRecover(t)
			for _, timestamp := range tt.timestamps {
				mustAppend(t, l, 0, batchOf(1, "r", timestamp))
			}
			if got := l.pub.view.Load().active().newest(); got != tt.want {
				t.Errorf("ages from %d, want %d", got, tt.want)
			}
			must.NoError(t, l.Close())
			if _, files := directoryFiles(t, fsys, "/t"); (files[storedName(0, ".index")] != nil) != (tt.want == 0) {
				t.Error("an offset index must be created if and only if there is a time index")
			}
			before := describeSegments(l)
			l, err := s.recoverFrom(fsys)
			must.NoError(t, err)
			if got := describeSegments(l); got != before {
				t.Errorf("reopened: got %s, want %s", got, before)
			}
			fsys.wantWarnings(t, tt.warnings...)
		})
	}
}

// searchFor returns the base offset of the batch that holds an offset.
func searchFor(l *Log, offset int64) (found int64, err error) {
	v := l.pub.view.Load()
	err = l.reader.visit(v, v.covering(offset), offset, func(b record.Batch, _ int64) (bool, error) {
		found = b.BaseOffset()
		return false, nil
	})
	return found, err
}

func TestSearchRefusesARepeatedOffset(t *testing.T) {
	s := newStoredLog(t)
	for _, offset := range []int64{20, 21} {
		l, _ := s.edited(withBatchField(offset, batchOffsetField, offset-1)).mustRecover(t)
		_, err := searchFor(l, offset)
		if got, ok := errors.AsType[*CorruptError](err); !ok || got.Offset != s.position[offset] {
			t.Errorf("offset %d: got %v", offset, err)
		}
	}
}

func TestSearchStartsAtAnExactIndexEntry(t *testing.T) {
	l, _ := newStoredLog(t).edited(withBatchField(21, batchMagicField, 0)).mustRecover(t)
	if found, err := searchFor(l, 22); err != nil || found != 22 {
		t.Errorf("the damaged batch before the entry was read: %v", err)
	}
}

func TestOldBatchMustNotExtendIntoNewOnes(t *testing.T) {
	s := newStoredLog(t)
	l, _ := s.mustRecover(t)
	b := batchOf(1, "r", 1)
	mustAppend(t, l, 2, b)
	v := l.pub.view.Load()
	_, err := v.active().file.WriteAt(binary.BigEndian.AppendUint32(nil, uint32(b.Length())+1), s.position[39]+batchLengthField)
	must.NoError(t, err)
	if _, err := searchFor(l, 39); !errors.Is(err, ErrDamaged) {
		t.Errorf("got %v, want ErrDamaged", err)
	}
}

func TestReopenedIndexSyncsNewEntries(t *testing.T) {
	l, fsys := newStoredLog(t).mustRecover(t)
	mustAppend(t, l, 2, batchOf(1, "r", 1))
	x := l.pub.view.Load().active().offsets
	must.NoError(t, errors.Join(x.flush(), x.syncFlushed()))
	fsys.wantCalls(t, "sync", "30.index")
}

func TestEmptiedBatchAgesItsSegmentButHasNoRecordTime(t *testing.T) {
	b := batchOf(1, "r", 0)[:record.HeaderSize]
	binary.BigEndian.PutUint32(b[batchLengthField:], record.HeaderSize-record.LogOverhead)
	clear(b[record.HeaderSize-4:]) // the record count
	l, _ := newStoredLog(t).edited(withoutFiles(""), withFile(segmentName(0), sealedLog(b))).mustRecover(t)
	if s := l.pub.view.Load().active(); s.newest() != 0 || s.maxTime.Load() != record.NoTimestamp {
		t.Errorf("ages from %d, largest timestamp %d", s.newest(), s.maxTime.Load())
	}
}

func TestEmptySegmentCannotHaveIndexEntries(t *testing.T) {
	l, _ := newStoredLog(t).mustRecover(t)
	s := l.dir.newSegment(40)
	must.NoError(t, errors.Join(s.offsets.appendOffset(0, 0), s.offsets.flush()))
	if usable, err := s.loadIndexes(); usable || err != nil {
		t.Errorf("usable %t, %v", usable, err)
	}
}

func TestTimeIndexNamesTheFirstBatchWithATimestamp(t *testing.T) {
	l := open(t, "/t", storedConfig(), WithFS(disktest.New()))
	for _, timestamp := range []int64{1, 7, 7} {
		mustAppend(t, l, 0, batchOf(1, "r", timestamp))
	}
	if e, _, err := l.pub.view.Load().active().times.lastEntry(); err != nil || e.Timestamp != 7 || e.Relative != 1 {
		t.Errorf("got %+v, %v; want timestamp 7 at offset 1", e, err)
	}
}
