//go:build integration

package crash

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

// page is the unit of loss, in bytes.
const page = 4096

// slowSync is long enough for an acknowledgement that does not wait for a sync to overtake it.
const slowSync = 100 * time.Millisecond

// operation is something that a disk can fail to do.
type operation string

const (
	opWrite operation = "write"
	opSync  operation = "sync"
)

// lossyFS is a mounted directory whose power can be cut. Writes go straight to the backing directory, and the old pages
// are kept until a sync so that a power cut can restore them. Names and truncations are not lost.
//
// A sync that fails leaves pages as Linux does with ext4: readers get what was written,
// later syncs succeed, and a power cut puts all of these pages back, unless they were
// written again.
type lossyFS struct {
	server *fuse.Server
	dir    string      // the backing directory
	slow   atomic.Bool // every sync takes slowSync

	// Only the test itself uses these.
	tears  bool  // see tear
	torn   int64 // bytes
	ranges int   // frames of appends that were written once

	mu      sync.Mutex
	files   map[uint64]*unsynced // by inode number
	off     bool                 // the power is cut: all mutations fail
	budget  int                  // mutations left until the cut; negative: unlimited
	failing map[operation]string // the next one on a file with this in its path fails
}

// unsynced is what a file would lose.
type unsynced struct {
	backing *os.File
	size    int64            // as of the last sync
	pages   map[int64][]byte // contents at that time; empty: the page did not exist
	failed  map[int64][]byte // the same for pages that a sync failed to write
}

// mount mounts dir at point, and creates both. If it cannot mount, it skips the test, except under CI.
func mount(t *testing.T, dir, point string) *lossyFS {
	t.Helper()
	l := &lossyFS{dir: dir, files: map[uint64]*unsynced{}, budget: -1, failing: map[operation]string{}}
	var st syscall.Stat_t
	if err := errors.Join(os.MkdirAll(dir, 0o750), os.MkdirAll(point, 0o750), syscall.Stat(dir, &st)); err != nil {
		t.Fatal(err)
	}
	root := &fs.LoopbackRoot{Path: dir, Dev: st.Dev}
	first := &node{RootData: root, lossy: l}
	root.RootNode = first
	var err error
	l.server, err = fs.Mount(point, first, &fs.Options{DirectMountStrict: true, FsName: "lossy", Name: "lossy"})
	if err != nil {
		const needs = "power cuts and failing disks need /dev/fuse and permission to mount"
		if os.Getenv("CI") != "" {
			t.Fatalf("%s: %v", needs, err)
		}
		t.Skipf("SKIPPED, and so not tested: %s: %v", needs, err) // the test runner reports lines with these words
	}
	return l
}

// allow gives the node a number of changes until the power is cut; negative: unlimited.
func (l *lossyFS) allow(changes int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.budget, l.off = changes, false
}

// cut cuts the power now.
func (l *lossyFS) cut() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.off = true
}

// failNext fails the next op on a file whose path contains part; an empty part disables it. A write fails only as
// the first since the file's last sync. Everything else keeps working, so that error is the only sign of the loss.
func (l *lossyFS) failNext(op operation, part string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.failing[op] = part
}

// fails reports whether this is the operation that failNext has chosen. A retry succeeds. mu is held.
func (l *lossyFS) fails(op operation, f *os.File) bool {
	if l.failing[op] == "" {
		return false
	}
	path, err := os.Readlink(fmt.Sprintf("/proc/self/fd/%d", f.Fd())) // it may have been renamed
	if err != nil || !strings.Contains(path, l.failing[op]) {
		return false
	}
	delete(l.failing, op)
	return true
}

func (l *lossyFS) isOff() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.off
}

// syncedOn returns how many of the disks would still have text in some file under dir, if all lost power now.
func syncedOn(dir, text string, disks ...*lossyFS) (count int) {
	for _, l := range disks {
		l.mu.Lock()
	}
	for _, l := range disks {
		if l.hasSynced(dir, []byte(text)) {
			count++
		}
		l.mu.Unlock()
	}
	return count
}

// hasSynced is syncedOn for one disk. mu is held.
func (l *lossyFS) hasSynced(dir string, text []byte) (found bool) {
	_ = filepath.Walk(filepath.Join(l.dir, dir), func(path string, info os.FileInfo, _ error) error {
		if found || info == nil || info.Size() > 4<<20 { // just removed, or the reserve
			return nil
		}
		content, _ := os.ReadFile(path)
		if u := l.files[info.Sys().(*syscall.Stat_t).Ino]; u != nil {
			content = content[:min(int64(len(content)), u.size)]
			for p, was := range u.pages {
				now := content[min(p*page, int64(len(content))):min((p+1)*page, int64(len(content)))]
				clear(now[copy(now, was):])
			}
		}
		found = bytes.Contains(content, text)
		return nil
	})
	return found
}

// step counts a change. mu is held.
func (l *lossyFS) step() syscall.Errno {
	if l.budget == 0 {
		l.off = true
	}
	if l.off {
		return syscall.EIO
	}
	if l.budget > 0 {
		l.budget--
	}
	return fs.OK
}

func (l *lossyFS) change() syscall.Errno {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.step()
}

// lose simulates the power returning: each unsynced page is kept or lost, and so is part of each file's growth. The
// node's processes must have exited.
func (l *lossyFS) lose(rnd *rand.Rand) (lost int, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, ino := range slices.Sorted(maps.Keys(l.files)) {
		n, ferr := l.files[ino].lose(rnd)
		lost += n
		err = errors.Join(err, ferr, l.files[ino].backing.Close())
	}
	if l.tears {
		err = errors.Join(err, l.tear())
	}
	clear(l.files)
	return lost, err
}

func (u *unsynced) lose(rnd *rand.Rand) (lost int, err error) {
	info, err := u.backing.Stat()
	if err != nil {
		return 0, err
	}
	size := info.Size()
	if size > u.size {
		size = u.size + rnd.Int64N(size-u.size+1)
	}
	for _, p := range slices.Sorted(maps.Keys(u.pages)) {
		if rnd.IntN(2) == 0 {
			u.failed[p] = u.pages[p]
		}
	}
	for p, content := range u.failed {
		was := make([]byte, page)
		copy(was, content)
		if _, err := u.backing.WriteAt(was, p*page); err != nil {
			return 0, err
		}
	}
	return len(u.failed), u.backing.Truncate(size)
}

// fail simulates a sync that cannot write its pages.
func (u *unsynced) fail() {
	maps.Copy(u.failed, u.pages)
	clear(u.pages)
}

// of returns a file's unsynced state, which is empty on first use. mu is held.
func (l *lossyFS) of(f *os.File) (*unsynced, error) {
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	st, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return nil, fmt.Errorf("no inode number for %s", f.Name())
	}
	if u := l.files[st.Ino]; u != nil {
		return u, nil
	}
	backing, err := os.OpenFile(fmt.Sprintf("/proc/self/fd/%d", f.Fd()), os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	u := &unsynced{backing: backing, size: info.Size(), pages: map[int64][]byte{}, failed: map[int64][]byte{}}
	l.files[st.Ino] = u
	return u, nil
}

// keep saves the current contents of the pages in a range.
func (u *unsynced) keep(from, to int64) error {
	for p := from / page; p*page < to; p++ {
		if _, ok := u.pages[p]; ok {
			continue
		}
		if was, ok := u.failed[p]; ok {
			u.pages[p] = was
			delete(u.failed, p)
			continue
		}
		b := make([]byte, page)
		n, err := u.backing.ReadAt(b, p*page)
		if err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		u.pages[p] = b[:n]
	}
	return nil
}

// node is a file or directory.
type node struct {
	fs.LoopbackNode
	lossy *lossyFS
}

// WrapChild wraps every child file and directory in a node.
func (n *node) WrapChild(context.Context, fs.InodeEmbedder) fs.InodeEmbedder {
	return &node{RootData: n.RootData, lossy: n.lossy}
}

func (n *node) backingPath() string {
	return filepath.Join(n.RootData.Path, n.Path(n.Root()))
}

func (n *node) handle(path string, flags uint32) (*handle, syscall.Errno) {
	f, err := os.OpenFile(path, int(flags)&^(syscall.O_APPEND|syscall.O_CREAT|syscall.O_EXCL), 0)
	if err != nil {
		return nil, fs.ToErrno(err)
	}
	return &handle{f: f, lossy: n.lossy}, fs.OK
}

func (n *node) Open(_ context.Context, flags uint32) (fs.FileHandle, uint32, syscall.Errno) {
	h, errno := n.handle(n.backingPath(), flags)
	if errno != fs.OK {
		return nil, 0, errno
	}
	return h, fuse.FOPEN_DIRECT_IO, fs.OK
}

func (n *node) Create(ctx context.Context, name string, flags, mode uint32, out *fuse.EntryOut) (*fs.Inode, fs.FileHandle, uint32, syscall.Errno) {
	if errno := n.lossy.change(); errno != fs.OK {
		return nil, nil, 0, errno
	}
	child, made, _, errno := n.LoopbackNode.Create(ctx, name, flags, mode, out)
	if errno != fs.OK {
		return nil, nil, 0, errno
	}
	if r, ok := made.(fs.FileReleaser); ok {
		_ = r.Release(ctx)
	}
	h, errno := n.handle(filepath.Join(n.backingPath(), name), flags)
	if errno != fs.OK {
		return nil, nil, 0, errno
	}
	return child, h, fuse.FOPEN_DIRECT_IO, fs.OK
}

func (n *node) Setattr(ctx context.Context, f fs.FileHandle, in *fuse.SetAttrIn, out *fuse.AttrOut) syscall.Errno {
	n.lossy.mu.Lock()
	defer n.lossy.mu.Unlock()
	if errno := n.lossy.step(); errno != fs.OK {
		return errno
	}
	if size, ok := in.GetSize(); ok {
		backing, err := os.OpenFile(n.backingPath(), os.O_RDWR, 0)
		if err != nil {
			return fs.ToErrno(err)
		}
		defer backing.Close()
		u, err := n.lossy.of(backing)
		if err != nil {
			return fs.ToErrno(err)
		}
		u.size = min(u.size, int64(size))
		for _, pages := range []map[int64][]byte{u.pages, u.failed} {
			maps.DeleteFunc(pages, func(p int64, _ []byte) bool { return p*page >= int64(size) })
		}
	}
	return n.LoopbackNode.Setattr(ctx, nil, in, out)
}

func (n *node) Getattr(ctx context.Context, _ fs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	return n.LoopbackNode.Getattr(ctx, nil, out)
}

func (n *node) Mkdir(ctx context.Context, name string, mode uint32, out *fuse.EntryOut) (*fs.Inode, syscall.Errno) {
	if errno := n.lossy.change(); errno != fs.OK {
		return nil, errno
	}
	return n.LoopbackNode.Mkdir(ctx, name, mode, out)
}

func (n *node) Unlink(ctx context.Context, name string) syscall.Errno {
	if errno := n.lossy.change(); errno != fs.OK {
		return errno
	}
	return n.LoopbackNode.Unlink(ctx, name)
}

func (n *node) Rmdir(ctx context.Context, name string) syscall.Errno {
	if errno := n.lossy.change(); errno != fs.OK {
		return errno
	}
	return n.LoopbackNode.Rmdir(ctx, name)
}

func (n *node) Rename(ctx context.Context, name string, parent fs.InodeEmbedder, to string, flags uint32) syscall.Errno {
	if errno := n.lossy.change(); errno != fs.OK {
		return errno
	}
	return n.LoopbackNode.Rename(ctx, name, parent, to, flags)
}

// handle is an open file.
type handle struct {
	f     *os.File
	lossy *lossyFS
}

func (h *handle) Read(_ context.Context, dst []byte, off int64) (fuse.ReadResult, syscall.Errno) {
	n, err := h.f.ReadAt(dst, off)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, fs.ToErrno(err)
	}
	return fuse.ReadResultData(dst[:n]), fs.OK
}

func (h *handle) Write(_ context.Context, data []byte, off int64) (uint32, syscall.Errno) {
	h.lossy.mu.Lock()
	defer h.lossy.mu.Unlock()
	if errno := h.lossy.step(); errno != fs.OK {
		return 0, errno
	}
	u, err := h.lossy.of(h.f)
	if err != nil {
		return 0, fs.ToErrno(err)
	}
	// The kernel splits a large write. If a later piece fails, the caller sees a short write and no error. The first
	// piece after a sync always begins a call.
	if len(u.pages) == 0 && h.lossy.fails(opWrite, h.f) {
		return 0, syscall.EIO
	}
	if err := u.keep(off, off+int64(len(data))); err != nil {
		return 0, fs.ToErrno(err)
	}
	n, err := u.backing.WriteAt(data, off)
	return uint32(n), fs.ToErrno(err)
}

func (h *handle) Fsync(context.Context, uint32) syscall.Errno {
	if h.lossy.slow.Load() {
		time.Sleep(slowSync)
	}
	h.lossy.mu.Lock()
	defer h.lossy.mu.Unlock()
	if errno := h.lossy.step(); errno != fs.OK {
		return errno
	}
	u, err := h.lossy.of(h.f)
	if err != nil {
		return fs.ToErrno(err)
	}
	if h.lossy.fails(opSync, h.f) {
		u.fail()
		return syscall.EIO
	}
	info, err := u.backing.Stat()
	if err != nil {
		return fs.ToErrno(err)
	}
	u.size = info.Size()
	clear(u.pages)
	return fs.OK
}

func (h *handle) Flush(context.Context) syscall.Errno { return fs.OK }

func (h *handle) Release(context.Context) syscall.Errno { return fs.ToErrno(h.f.Close()) }
