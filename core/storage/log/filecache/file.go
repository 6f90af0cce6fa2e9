package filecache

import (
	"errors"
	"io/fs"
	"os"
	"sync"
	"sync/atomic"

	"github.com/quorate/quorate/core/storage/disk"
)

// File is a [disk.File] that is opened on demand. Its path must refer to the same file for as long as
// the File is used.
type File struct {
	cache    *Cache
	location Location
	name     string // within location

	handle atomic.Pointer[Handle] // nil while it is closed
	used   atomic.Bool            // accessed since the clock hand last passed
	dirty  atomic.Bool            // has writes that no sync has covered yet
	failed atomic.Pointer[error]  // error of the sync before an eviction

	mu     sync.Mutex // serializes opening and closing
	closed bool
	create bool  // writers create a missing file
	slot   int32 // index in Cache.open; guarded by Cache.mu
}

// A Location builds the paths of a group of files on demand, which saves memory because most files are idle.
type Location interface {
	FS() disk.FS
	Path(name string) string
}

// anywhere is the Location of files whose names are paths.
type anywhere struct{ fsys disk.FS }

func (a anywhere) FS() disk.FS           { return a.fsys }
func (anywhere) Path(name string) string { return name }

// Lazy returns a file that is opened at its first use, for reading and writing.
func (c *Cache) Lazy(fsys disk.FS, name string) *File {
	return new(File).Init(c, anywhere{fsys}, name, false)
}

// LazyCreate is like Lazy, but writing, truncating or syncing creates a missing file. Reading does
// not.
func (c *Cache) LazyCreate(fsys disk.FS, name string) *File {
	return new(File).Init(c, anywhere{fsys}, name, true)
}

// Init sets up a zero File that is part of a larger value, and returns it. If create is set, it
// behaves as with LazyCreate.
func (f *File) Init(c *Cache, location Location, name string, create bool) *File {
	f.cache, f.location, f.name, f.create = c, location, name, create
	return f
}

// Name returns the file's path.
func (f *File) Name() string { return f.location.Path(f.name) }

// Dirty reports whether the file was changed since the last sync that succeeded.
func (f *File) Dirty() bool { return f.dirty.Load() }

// Create creates the file, which must not exist or have been used.
func (f *File) Create() error {
	h, err := f.open(os.O_RDWR | os.O_CREATE | os.O_EXCL)
	if err != nil {
		return err
	}
	return h.Release()
}

// Hold keeps the file open until the handle is released, even past Close. After Close it returns
// [fs.ErrClosed].
func (f *File) Hold() (*Handle, error) { return f.hold(os.O_RDWR) }

func (f *File) hold(flag int) (*Handle, error) {
	if h := f.handle.Load(); h != nil && h.hold() {
		if !f.used.Load() { // an unconditional store would bounce the cache line between cores
			f.used.Store(true)
		}
		return h, nil
	}
	return f.open(flag)
}

// open is the slow path of hold.
func (f *File) open(flag int) (*Handle, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed {
		return nil, &fs.PathError{Op: "open", Path: f.Name(), Err: fs.ErrClosed}
	}
	if h := f.handle.Load(); h != nil && h.hold() {
		return h, nil
	}
	file, err := f.cache.openFile(f.location.FS(), f.Name(), flag)
	if err != nil {
		return nil, err
	}
	h := &Handle{file: file}
	if f.cache != nil {
		h.tail.memory = &f.cache.tails
	}
	h.holders.Store(2) // the caller, and f
	f.used.Store(true)
	f.handle.Store(h)
	f.cache.add(f)
	return h, nil
}

// CloseUntilUsed releases the descriptor of a cached file, unless it is held or has unsynced writes.
func (f *File) CloseUntilUsed() {
	if f.cache != nil {
		f.evict(false)
	}
}

// evict closes the file and reports whether it did. It skips a file that is held, being opened or
// being closed. A file with unsynced writes is synced first, and skipped unless dirty is set.
func (f *File) evict(dirty bool) bool {
	if !f.mu.TryLock() { // never wait: the caller may hold another file's mutex
		return false
	}
	defer f.mu.Unlock()
	h := f.handle.Load()
	if h == nil || !h.holders.CompareAndSwap(1, 0) {
		return false
	}
	// The file is now unused, and new users wait for mu.
	if f.dirty.Load() {
		if !dirty || !f.syncOrFail(h) {
			h.holders.Store(1)
			return false
		}
	}
	f.handle.Store(nil)
	f.cache.remove(f)
	if err := h.close(); err != nil {
		f.fail(err) // any earlier write may have been lost
	}
	return true
}

// syncOrFail syncs the file and marks it as failed on error.
func (f *File) syncOrFail(h *Handle) bool {
	f.cache.syncs.Add(1)
	if err := h.sync(); err != nil {
		f.fail(err)
		return false
	}
	f.dirty.Store(false)
	return true
}

func (f *File) fail(err error) { f.failed.CompareAndSwap(nil, &err) }

// Close closes the file once all holds are released. It neither syncs nor writes buffered appends.
// Further calls do nothing.
func (f *File) Close() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed {
		return nil
	}
	f.closed = true
	h := f.handle.Swap(nil)
	if h == nil {
		return nil
	}
	f.cache.remove(f)
	return h.Release()
}

// holdForWrite is Hold for writers.
func (f *File) holdForWrite() (*Handle, error) {
	if failed := f.failed.Load(); failed != nil {
		return nil, *failed
	}
	flag := os.O_RDWR
	if f.create {
		flag |= os.O_CREATE
	}
	h, err := f.hold(flag)
	// hold may have waited for an eviction whose sync failed. The kernel reports that error only once.
	if failed := f.failed.Load(); failed != nil && err == nil {
		return nil, errors.Join(*failed, h.Release())
	}
	return h, err
}

// holdUnbuffered is holdForWrite for changes other than appends. They need all appends in the file, and outdate the pool's copy.
func (f *File) holdUnbuffered() (*Handle, error) {
	if err := f.Flush(); err != nil {
		return nil, err
	}
	h, err := f.holdForWrite()
	if err != nil {
		return nil, err
	}
	if b := h.burst.Load(); b != nil {
		b.discard()
	}
	return h, nil
}

// ifBuffering calls do with the file's handle, if that has memory for appends.
func (f *File) ifBuffering(do func(*Handle) error) error {
	if h := f.handle.Load(); h == nil || !h.buffers() {
		return nil
	}
	f.mu.Lock() // an eviction makes hold fail for a moment, and may then keep the file open
	h := f.handle.Load()
	held := h != nil && h.hold()
	f.mu.Unlock()
	if !held {
		return nil
	}
	return errors.Join(do(h), h.Release())
}

// changed releases the hold after a write that returned err.
func (f *File) changed(h *Handle, err error) error {
	if !f.dirty.Load() {
		f.dirty.Store(true) // after the write: a sync that began before it does not count
	}
	return errors.Join(err, h.Release())
}
