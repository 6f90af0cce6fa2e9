package filecache

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"sync"
	"syscall"
	"testing"

	"github.com/quorate/quorate/core/wal/disk"
	"github.com/quorate/quorate/core/wal/disk/disktest"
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
	b := &backlogged{File: New(1).LazyCreate(disktest.New(), "/f"), t: t, random: rand.NewChaCha8([32]byte{})}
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
	if direct, err := b.WriteBacklog(false); err != nil || direct.Bytes != 0 {
		t.Errorf("%+v bypassed the page cache of a file system without direct writes: %v", direct, err)
	}
	b.expect(1)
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

// slowFile holds its first write until resume is closed.
type slowFile struct {
	disk.File
	first           sync.Once
	writing, resume chan struct{}
}

func (f *slowFile) WritevAt(pieces [][]byte, at int64) (int64, error) {
	f.first.Do(func() { close(f.writing); <-f.resume })
	return f.File.WritevAt(pieces, at)
}

func TestAppendsAndReadsContinueWhileTheBacklogIsWritten(t *testing.T) {
	b := newBacklogged(t)
	b.add(MaxTail + 1)
	slow := &slowFile{File: b.stored, writing: make(chan struct{}), resume: make(chan struct{})}
	b.handle.Load().file = slow
	done := make(chan error)
	go func() { _, err := b.WriteBacklog(true); done <- err }()
	<-slow.writing
	b.add(MaxTail)
	b.expect(2*MaxTail + 1)
	if writing := &b.handle.Load().tail.writing; writing.TryLock() {
		writing.Unlock()
		t.Error("a flush could overtake the write")
	}
	close(slow.resume)
	check(t, <-done)
	b.expect(MaxTail + 1)
	check(t, b.Sync())
	b.expect(0)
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
