package filecache

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/disk/disktest"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestReadersSeeEveryAppend(t *testing.T) {
	content := make([]byte, 16<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(content) // never fails
	c := NewWithPool(1, testPool*MaxTail)
	f := c.LazyCreate(disk.OS{}, filepath.Join(t.TempDir(), "f"))
	defer f.Close()
	var size atomic.Int64
	readEnd := func() {
		end := size.Load()
		from := max(0, end-1-rand.Int64N(1<<rand.N(21)))
		got := make([]byte, 1+rand.Int64N(end-from))
		if _, err := f.ReadAt(got, from); err != nil || !bytes.HasPrefix(content[from:], got) {
			t.Errorf("%d bytes at %d of %d are wrong: %v", len(got), from, end, err)
		}
	}
	var others sync.WaitGroup
	var manager sync.Mutex
	for at := 0; at < len(content); {
		n := min(len(content)-at, 1+rand.N(1<<rand.N(17)))
		check(t, f.Append(content[at:at+n], int64(at)))
		at += n
		size.Store(int64(at))
		readEnd()
		others.Go(readEnd)
		switch n := rand.N(400); { // Sync would repeat an error
		case n == 0:
			others.Go(func() { _ = c.Flush() })
		case n == 1:
			others.Go(func() { _ = c.FlushSlow() })
		case n < 9:
			others.Go(func() {
				manager.Lock()
				defer manager.Unlock()
				_, _ = f.WriteBack(Route(min(n-2, 2)))
			})
		case n < 12:
			others.Go(func() { _ = f.SyncBlocks() })
		}
	}
	others.Wait()
	check(t, errors.Join(c.Flush(), f.Sync()))
	if got, err := os.ReadFile(f.name); err != nil || !bytes.Equal(got, content) {
		t.Errorf("the file differs: %v", err)
	}
	if used := c.tails.used.Load(); used != 0 || c.pool.busy > 0 {
		t.Errorf("tails of %d bytes and %d busy buffers remain", used, c.pool.busy)
	}
}

func TestOperationsThatFlushTheTail(t *testing.T) {
	for name, do := range map[string]func(*File) error{
		"sync":     (*File).Sync,
		"flush":    func(f *File) error { return f.cache.Flush() },
		"eviction": func(f *File) error { return f.cache.Lazy(disktest.New(), "/other").Create() },
		"size":     func(f *File) error { _, err := f.Size(); return err },
		"write":    func(f *File) error { _, err := f.WriteAt([]byte("c"), 2); return err },
		"truncate": func(f *File) error { return f.Truncate(3) },
		"sendfile": func(f *File) error { f.handle.Load().Conn(1); return nil },
	} {
		t.Run(name, func(t *testing.T) {
			f := New(1).LazyCreate(disk.OS{}, filepath.Join(t.TempDir(), "f"))
			defer f.Close()
			check(t, f.Append([]byte("abc"), 0))
			if got, err := os.ReadFile(f.name); err != nil || len(got) > 0 {
				t.Fatalf("the append was not buffered: %q, %v", got, err)
			}
			check(t, do(f))
			if got, err := os.ReadFile(f.name); string(got) != "abc" || f.cache.tails.used.Load() != 0 {
				t.Errorf("the file has %q (%v), and %d bytes of buffers remain", got, err, f.cache.tails.used.Load())
			}
		})
	}
}

func TestFlushSlowSparesOnlyBusyFiles(t *testing.T) {
	for name, tt := range map[string]struct {
		before, between int // bytes appended before the first call, and between the two
		kept            bool
	}{
		"idle":                      {before: 1},
		"idle with an empty buffer": {before: minTail},
		"slow":                      {before: 1, between: 1},
		"busy":                      {before: 1, between: minTail, kept: true},
	} {
		t.Run(name, func(t *testing.T) {
			c, fsys := New(1), disktest.New()
			f := c.LazyCreate(fsys, "/f")
			defer f.Close()
			check(t, f.Append(make([]byte, tt.before), 0))
			check(t, c.FlushSlow())
			check(t, f.Append(make([]byte, tt.between), int64(tt.before)))
			check(t, c.FlushSlow())
			stored, err := disk.ReadFile(fsys, "/f")
			check(t, err)
			if kept := c.tails.used.Load() > 0; kept != tt.kept || len(stored) < tt.before {
				t.Errorf("buffer kept: %v, want %v; the file has %d of the first %d bytes", kept, tt.kept, len(stored), tt.before)
			}
		})
	}
}

func TestFlushSlowWhileFilesAreClosed(t *testing.T) {
	c, fsys := New(1), disktest.New()
	var done atomic.Bool
	var flusher sync.WaitGroup
	defer flusher.Wait()
	defer done.Store(true)
	flusher.Go(func() {
		for !done.Load() {
			if err := c.FlushSlow(); err != nil {
				t.Error(err)
			}
		}
	})
	for range 20_000 {
		f := c.LazyCreate(fsys, "/f")
		check(t, f.Append([]byte("a"), 0))
		check(t, f.Close())
	}
}

// fullFile refuses writes.
type fullFile struct{ disk.File }

func (fullFile) WriteAt([]byte, int64) (int, error)      { return 0, syscall.ENOSPC }
func (fullFile) WritevAt([][]byte, int64) (int64, error) { return 0, syscall.ENOSPC }

// A sync that succeeded after a lost write would let the commit log free the only copy.
func TestFailedTailIsPermanentAndStaysReadable(t *testing.T) {
	for _, write := range []func(*File) error{(*File).Flush, func(f *File) error { return f.Append(make([]byte, minTail), 3) }} {
		f := New(1).LazyCreate(disktest.New(), "/f")
		check(t, f.Append([]byte("abc"), 0))
		h, err := f.Hold()
		check(t, err)
		healthy := h.file
		h.file = fullFile{healthy}
		first := write(f)
		h.file = healthy
		for i, err := range []error{first, f.Append([]byte("d"), 3), f.cache.FlushSlow(), f.cache.Flush(), f.Sync()} {
			if !errors.Is(err, syscall.ENOSPC) {
				t.Errorf("call %d: %v, want ENOSPC", i, err)
			}
		}
		check(t, f.Close())
		got := make([]byte, 4)
		if n, err := h.ReadAt(got, 0); string(got[:n]) != "abc" || !errors.Is(err, io.EOF) {
			t.Errorf("read %q, %v", got[:n], err)
		}
		check(t, h.Release())
		if used := f.cache.tails.used.Load(); used != 0 {
			t.Errorf("a closed file keeps %d bytes", used)
		}
	}
}

func TestTailsStayWithinTheBudget(t *testing.T) {
	const files = tailBudget/minTail + 1
	c, fsys := New(files), disktest.New()
	for i := range files {
		check(t, c.LazyCreate(fsys, fmt.Sprint("/", i)).Append([]byte("a"), 0))
	}
	if last, err := disk.ReadFile(fsys, fmt.Sprint("/", files-1)); string(last) != "a" || c.tails.used.Load() != tailBudget {
		t.Errorf("%d bytes are buffered; the last file has %q (%v), want it written immediately", c.tails.used.Load(), last, err)
	}
}
