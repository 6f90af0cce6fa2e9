package log

import (
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/core/storage/log/filecache"
	"github.com/quorate/quorate/core/storage/log/writeback"
	"github.com/quorate/quorate/core/storage/wal"
)

const writeBackBytes = writeback.WriteBackBytes

// openCached opens logs whose pages are managed as a broker does it.
func openCached(t *testing.T, fsys disk.FS, n int, burstBytes int64, opts ...Option) *committed {
	pages := writeback.New(writeback.Config{Enabled: true, BurstBytes: burstBytes}, fsys, writeback.Paths{}, slog.New(slog.DiscardHandler))
	w := openCommitted(t, fsys, n, func(c *wal.CommitConfig) { c.SegmentBytes, c.SizeBytes = 2<<20, 8<<20 }, append(opts, WithPageCache(pages))...)
	go func() {
		if err := pages.Run(t.Context()); err != nil {
			w.c.Fail(err)
		}
	}()
	return w
}

// rangesFS records the write-back ranges requested for each file.
type rangesFS struct {
	*disktest.FS
	mu     sync.Mutex
	ranges map[string][][2]int64 // from, to
	err    error
}

type rangesFile struct {
	disk.File
	fs   *rangesFS
	name string
}

func (f *rangesFS) OpenFile(name string, flag int) (disk.File, error) {
	file, err := f.FS.OpenFile(name, flag)
	if err != nil {
		return nil, err
	}
	return rangesFile{file, f, name}, nil
}

func (f rangesFile) StartWrite(off, n int64) error {
	f.fs.mu.Lock()
	defer f.fs.mu.Unlock()
	f.fs.ranges[f.name] = append(f.fs.ranges[f.name], [2]int64{off, off + n})
	return f.fs.err
}

func (f *rangesFS) of(name string) [][2]int64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.ranges[name])
}

// TestWriteBack appends a lot to one log and a little to another. Each byte of the first is written back once and in
// order, except for a tail that will be rewritten.
func TestWriteBack(t *testing.T) {
	for _, mode := range []SyncMode{SyncAlways, SyncInterval, SyncOS} {
		for partition := range 2 { // each has its own phase
			testWriteBack(t, mode, partition)
		}
	}
}

func testWriteBack(t *testing.T, mode SyncMode, busy int) {
	synctest.Test(t, func(t *testing.T) {
		fsys := &rangesFS{FS: disktest.New(), ranges: map[string][][2]int64{}}
		w := openCached(t, fsys, 2, 0)
		setSyncMode(t, w.logs[busy], mode)
		mustAppend(t, w.logs[1-busy], 0, batchOf(1, "r", 1))
		grow(t, w.logs[busy], 4*writeBackBytes)
		big, small := w.logs[busy].pub.view.Load().active(), w.logs[1-busy].pub.view.Load().active()
		got, at := fsys.of(big.name()), int64(0)
		for _, r := range got {
			if r[0] != at || r[1] <= at || r[1]%filecache.MaxTail != 0 || r[1] > big.size.Load() {
				t.Fatalf("unexpected write-back range %v after byte %d of %d", r, at, big.size.Load())
			}
			at = r[1]
		}
		if left := big.size.Load() - at; len(got) < 3 || len(got) > 4 || left > writeBackBytes+filecache.MaxTail {
			t.Errorf("%d of %d bytes are left to a checkpoint, after %d ranges", left, big.size.Load(), len(got))
		}
		if got := fsys.of(small.name()); got != nil {
			t.Errorf("got write-back ranges %v for a log with one record, want none", got)
		}
		if err := w.close(); err != nil {
			t.Error(err)
		}
	})
}

// TestWriteBackIsOptional simulates a system without the call. It is not tried again, and nothing else changes.
func TestWriteBackIsOptional(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fsys := &rangesFS{FS: disktest.New(), ranges: map[string][][2]int64{}, err: errors.ErrUnsupported}
		w := openCached(t, fsys, 1, 0)
		grow(t, w.logs[0], 4*writeBackBytes)
		if got := fsys.of(w.logs[0].pub.view.Load().active().name()); len(got) != 1 {
			t.Errorf("write-back was requested %d times, want once", len(got))
		}
		if err := w.close(); err != nil {
			t.Error(err)
		}
	})
}

// TestFailedWriteBackIsFinal fails the write-back with a disk error rather than as unsupported. Nothing is acknowledged
// afterwards.
func TestFailedWriteBackIsFinal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fsys := &rangesFS{FS: disktest.New(), ranges: map[string][][2]int64{}, err: unix.EIO}
		w := openCached(t, fsys, 1, 0)
		grow(t, w.logs[0], writeBackBytes)
		if err := w.logs[0].Err(); !errors.Is(err, ErrFailed) || !errors.Is(err, unix.EIO) {
			t.Errorf("got %v, want %v", err, unix.EIO)
		}
		if err := w.close(); !errors.Is(err, ErrFailed) {
			t.Errorf("close: got %v, want ErrFailed", err)
		}
	})
}

// grow appends about n bytes, and waits until each batch is durable and all goroutines are idle.
func grow(t *testing.T, l *Log, n int64) {
	t.Helper()
	value := strings.Repeat("v", 100<<10)
	for l.Size() < n {
		mustAppend(t, l, 0, batchOf(1, value, 1))
		if err := l.Sync(t.Context(), l.End()); err != nil && l.Size() < n { // the last batch may trigger an injected failure
			t.Fatal(err)
		}
		synctest.Wait()
	}
}
