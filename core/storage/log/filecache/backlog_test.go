package filecache

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/quorate/quorate/consensus/sdk/hugepage"
	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/disk/disktest"
)

// backlogged is a file that collects a backlog, and everything that was appended to it.
type backlogged struct {
	*File
	t       *testing.T
	stored  disk.File // what the tail has written
	content []byte
	random  *rand.ChaCha8
}

func newBacklogged(t *testing.T) *backlogged {
	return collect(t, New(1).LazyCreate(disktest.New(), "/f"))
}

func collect(t *testing.T, f *File) *backlogged {
	t.Cleanup(func() { check(t, f.Close()) })
	b := &backlogged{File: f, t: t, random: rand.NewChaCha8([32]byte{})}
	for size := minTail; size <= MaxTail; size *= 2 { // each write doubles the buffer
		b.add(MaxTail)
	}
	b.stored = b.handle.Load().file
	_, err := b.WriteBacklog(true)
	check(t, err)
	return b
}

func (b *backlogged) add(n int) {
	p := make([]byte, n)
	_, _ = b.random.Read(p) // never fails
	check(b.t, b.Append(p, int64(len(b.content))))
	b.content = append(b.content, p...)
}

// expect checks that readers see every append, and that the last buffered bytes are not yet written.
func (b *backlogged) expect(buffered int) {
	b.t.Helper()
	got := make([]byte, len(b.content))
	if _, err := b.ReadAt(got, 0); err != nil || !bytes.Equal(got, b.content) {
		b.t.Errorf("readers get the wrong bytes: %v", err)
	}
	if size, err := b.stored.Size(); err != nil || len(b.content)-int(size) != buffered {
		b.t.Errorf("%d bytes are buffered, want %d: %v", len(b.content)-int(size), buffered, err)
	}
}

func TestBacklogIsCollectedOnlyOnRequest(t *testing.T) {
	b := newBacklogged(t)
	b.add(2*MaxTail + 1)
	b.expect(2*MaxTail + 1)
	for _, collect := range []bool{true, false} {
		if direct, err := b.WriteBacklog(collect); err != nil || direct.Bytes != 0 {
			t.Errorf("%+v bypassed the page cache of a file system without direct writes: %v", direct, err)
		}
		b.expect(1)
	}
	b.add(MaxTail)
	b.expect(1)
}

func TestAppendWritesABacklogThatCannotGrow(t *testing.T) {
	for name, limit := range map[string]func(*backlogged){
		"the budget is spent":     func(b *backlogged) { b.add(backlogBudget - MaxTail); b.expect(backlogBudget) },
		"the disk is nearly full": func(b *backlogged) { b.cache.WriteThrough(true) },
	} {
		t.Run(name, func(t *testing.T) {
			b := newBacklogged(t)
			b.add(MaxTail)
			limit(b)
			b.add(MaxTail + 1)
			b.expect(1)
			if n := b.cache.tails.backlog.Load(); n != 0 {
				t.Errorf("%d bytes of the budget remain in use", n)
			}
		})
	}
}

func TestDirectDescriptorIsKeptOnlyWithTheBuffer(t *testing.T) {
	for limit, keeps := range map[int]bool{16 * maxBacklogs: true, 16*maxBacklogs - 1: false} {
		for _, free := range []func(*File) error{(*File).Flush, (*File).Close} {
			name := filepath.Join(t.TempDir(), "f")
			b := collect(t, New(limit).LazyCreate(disk.OS{}, name))
			want := 1
			for range 2 {
				b.add(MaxTail)
				direct, err := b.WriteBacklog(true)
				check(t, err)
				if keeps && direct.Bytes > 0 {
					want = 2
				}
			}
			if got := descriptorsOf(t, name); got != want {
				t.Errorf("limit %d: %d descriptors during a burst, want %d", limit, got, want)
			}
			check(t, free(b.File))
			if got := descriptorsOf(t, name); got > 1 || b.closed && got > 0 {
				t.Errorf("limit %d: %d descriptors remain", limit, got)
			}
		}
	}
}

func descriptorsOf(t *testing.T, name string) (n int) {
	file, err := os.Stat(name)
	check(t, err)
	all, err := filepath.Glob("/proc/self/fd/*")
	check(t, err)
	for _, fd := range all {
		if open, err := os.Stat(fd); err == nil && os.SameFile(file, open) {
			n++
		}
	}
	return n
}

// interruptedFile calls during in the middle of its first write.
type interruptedFile struct {
	disk.File
	written atomic.Bool
	during  func()
}

func (f *interruptedFile) WritevAt(pieces [][]byte, at int64) (int64, error) {
	if !f.written.Swap(true) {
		f.during()
	}
	return f.File.WritevAt(pieces, at)
}

func TestAppendsAndReadsContinueWhileTheBacklogIsWritten(t *testing.T) {
	b := newBacklogged(t)
	b.add(MaxTail + 1)
	b.handle.Load().file = &interruptedFile{File: b.stored, during: func() {
		b.add(MaxTail)
		b.expect(2*MaxTail + 1)
	}}
	_, err := b.WriteBacklog(true)
	check(t, err)
	b.expect(MaxTail + 1)
}

func TestOtherWritesWaitForTheBacklog(t *testing.T) {
	for name, write := range map[string]func(*backlogged) error{
		"sync": (*backlogged).Sync,
		"append": func(b *backlogged) error {
			b.cache.WriteThrough(true)
			b.content = append(b.content, make([]byte, MaxTail)...)
			return b.Append(make([]byte, MaxTail), int64(len(b.content)-MaxTail))
		},
	} {
		b := newBacklogged(t)
		b.add(MaxTail)
		done := make(chan error, 1)
		b.handle.Load().file = &interruptedFile{File: b.stored, during: func() {
			go func() { done <- write(b) }()
			for len(done) == 0 && !waitsForAMutex("TestOtherWritesWaitForTheBacklog") {
				runtime.Gosched()
			}
			if len(done) > 0 {
				t.Fatalf("%s overtook the backlog", name)
			}
		}}
		_, err := b.WriteBacklog(true)
		check(t, errors.Join(err, <-done))
		b.expect(0)
	}
}

// waitsForAMutex reports whether a goroutine within function is blocked on a mutex.
func waitsForAMutex(function string) bool {
	stacks := make([]byte, 1<<20)
	return slices.ContainsFunc(strings.Split(string(stacks[:runtime.Stack(stacks, true)]), "\n\n"), func(stack string) bool {
		return strings.Contains(stack, "[sync.Mutex.Lock") && strings.Contains(stack, function)
	})
}

func TestFailedBacklogIsPermanentAndStaysReadable(t *testing.T) {
	b := newBacklogged(t)
	b.add(MaxTail)
	b.handle.Load().file = fullFile{b.stored}
	_, first := b.WriteBacklog(true)
	b.handle.Load().file = b.stored
	_, second := b.WriteBacklog(true)
	for i, err := range []error{first, second, b.Append([]byte("a"), int64(len(b.content))), b.Sync()} {
		if !errors.Is(err, syscall.ENOSPC) {
			t.Errorf("call %d: %v, want ENOSPC", i, err)
		}
	}
	b.expect(MaxTail)
	check(t, b.Close())
	if n := b.cache.tails.backlog.Load(); n != 0 {
		t.Errorf("a closed file keeps %d bytes", n)
	}
}

func TestBacklogReturnsItsHugePages(t *testing.T) {
	for _, free := range []func(*File) error{(*File).Sync, (*File).Close} {
		before := hugepage.Buffers.Lent()
		b := newBacklogged(t)
		b.add(3 * MaxTail)
		during := hugepage.Buffers.Lent()
		check(t, free(b.File))
		if after := hugepage.Buffers.Lent(); during != before+3 || after != before {
			t.Errorf("borrowed %d buffers and kept %d, want 3 and 0", during-before, after-before)
		}
	}
}

func TestBacklogUsesTheHeapOnceHugePagesRunOut(t *testing.T) {
	for b := hugepage.Buffers.Get(); b != nil; b = hugepage.Buffers.Get() {
		t.Cleanup(func() { hugepage.Buffers.Put(b) })
	}
	b := newBacklogged(t)
	b.add(3 * MaxTail)
	b.expect(3 * MaxTail)
	check(t, b.Sync())
	b.expect(0)
}
