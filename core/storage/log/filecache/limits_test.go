package filecache

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"syscall"
	"testing"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/disk/disktest"
)

// created opens n empty files.
func created(t *testing.T, c *Cache, n int) (files []*File) {
	t.Helper()
	fsys := disktest.New()
	for i := range n {
		files = append(files, c.Lazy(fsys, fmt.Sprint("/", i)))
		check(t, files[i].Create())
	}
	return files
}

func TestEvictionClosesOneCleanFileOrABatchOfDirtyOnes(t *testing.T) {
	const limit = syncBatch + 6
	for dirty, want := range map[int]Stats{
		0:         {Open: limit, Evictions: 1},
		limit - 1: {Open: limit, Evictions: 1},
		limit:     {Open: limit + 2 - syncBatch, Evictions: syncBatch - 1, Syncs: syncBatch - 1}, // the batch includes the new, held file
	} {
		c := New(limit)
		for _, f := range created(t, c, limit)[:dirty] {
			check(t, f.Truncate(1))
		}
		created(t, c, 1)
		want.Limit, want.Opens = limit, limit+1
		if got := c.Stats(); got != want {
			t.Errorf("%d dirty files: got %+v, want %+v", dirty, got, want)
		}
	}
}

// exhaustedFS has no descriptors left.
type exhaustedFS struct {
	disk.FS
	attempts int
}

func (f *exhaustedFS) OpenFile(string, int) (disk.File, error) {
	f.attempts++
	return nil, syscall.EMFILE
}

func TestOpenRetriesThreeTimes(t *testing.T) {
	fsys := &exhaustedFS{}
	if err := New(1).Lazy(fsys, "/f").Create(); !errors.Is(err, syscall.EMFILE) || fsys.attempts != 4 {
		t.Errorf("got %d attempts, %v; want 4, EMFILE", fsys.attempts, err)
	}
}

// brokenFile fails every operation.
type brokenFile struct{ fullFile }

func (brokenFile) ReadAt([]byte, int64) (int, error) { return 0, syscall.ENOSPC }
func (brokenFile) Size() (int64, error)              { return 0, syscall.ENOSPC }
func (brokenFile) Truncate(int64) error              { return syscall.ENOSPC }
func (brokenFile) Sync() error                       { return syscall.ENOSPC }
func (brokenFile) Forget(_, _ int64) error           { return syscall.ENOSPC }
func (brokenFile) StartWrite(_, _ int64) error       { return syscall.ENOSPC }

func errorOf[T any](_ T, err error) error { return err }

func TestOperationsReportBrokenAndClosedFiles(t *testing.T) {
	p := make([]byte, minTail)
	for name, op := range map[string]func(*File) error{
		"ReadAt":     func(f *File) error { return errorOf(f.ReadAt(p, 0)) },
		"Size":       func(f *File) error { return errorOf(f.Size()) },
		"WriteAt":    func(f *File) error { return errorOf(f.WriteAt(p, 0)) },
		"WritevAt":   func(f *File) error { return errorOf(f.WritevAt([][]byte{p}, 0)) },
		"Append":     func(f *File) error { return f.Append(p, 0) },
		"Truncate":   func(f *File) error { return f.Truncate(0) },
		"Forget":     func(f *File) error { return f.Forget(0, 0) },
		"StartWrite": func(f *File) error { return f.StartWrite(0, 0) },
		"Sync":       (*File).Sync,
		"Cache.Flush": func(f *File) error {
			return errors.Join(f.Append(p[:1], 0), f.cache.Flush())
		},
	} {
		f := created(t, New(1), 1)[0]
		h := f.handle.Load()
		h.file = brokenFile{fullFile{h.file}}
		if err := op(f); !errors.Is(err, syscall.ENOSPC) {
			t.Errorf("%s on a broken disk: %v", name, err)
		}
		f = created(t, New(1), 1)[0]
		check(t, f.Close())
		if err := op(f); errors.Is(err, fs.ErrClosed) == (name == "StartWrite") {
			t.Errorf("%s after Close: %v", name, err)
		}
	}
}

func TestTailDoublesUpToItsLimit(t *testing.T) {
	c := New(1)
	f := created(t, c, 1)[0]
	for i := range int64(8) {
		check(t, f.Append(make([]byte, MaxTail), i*MaxTail))
		if got, want := c.tails.used.Load(), min(int64(2*minTail)<<i, MaxTail); got != want {
			t.Errorf("after append %d: %d bytes, want %d", i, got, want)
		}
	}
	h := f.handle.Load()
	h.file = fullFile{h.file}
	check(t, f.Flush()) // the buffer is empty, so there is nothing to write
}

func TestReadsAcrossTheStartOfTheTail(t *testing.T) {
	const text = "abcdef"
	f := created(t, New(1), 1)[0]
	check(t, errorOf(f.WriteAt([]byte(text[:3]), 0)))
	check(t, f.Append([]byte(text[3:]), 3))
	for from := range len(text) {
		for to := from; to <= len(text)+1; to++ {
			p := make([]byte, to-from)
			n, err := f.ReadAt(p, int64(from))
			if string(p[:n]) != text[from:min(to, len(text))] || errors.Is(err, io.EOF) != (to > len(text)) {
				t.Errorf("%d to %d: %q, %v", from, to, p[:n], err)
			}
		}
	}
}

func TestConnIsRefusedIfTheTailCannotBeWritten(t *testing.T) {
	for _, failure := range []error{nil, syscall.ENOSPC} {
		f := New(1).LazyCreate(disk.OS{}, t.TempDir()+"/f")
		check(t, f.Append([]byte("a"), 0))
		h := f.handle.Load()
		h.tail.failed = failure
		if _, ok := h.Conn(1); ok != (failure == nil) {
			t.Errorf("with failure %v: ok is %v", failure, ok)
		}
		check(t, f.Close())
	}
}

func TestCloseUntilUsedKeepsUnsyncedFilesOpen(t *testing.T) {
	c := New(1)
	f := c.LazyCreate(disk.OS{}, t.TempDir()+"/f")
	check(t, f.Append([]byte("a"), 0))
	f.CloseUntilUsed()
	if c.Stats().Open != 1 {
		t.Error("a file with unsynced writes was closed")
	}
	check(t, f.Sync())
	f.CloseUntilUsed()
	if c.Stats().Open != 0 {
		t.Error("a synced file is still open")
	}
}
