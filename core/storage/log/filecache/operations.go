package filecache

import "errors"

// ReadAt implements [disk.File]. It never creates the file.
func (f *File) ReadAt(p []byte, at int64) (int, error) {
	h, err := f.Hold()
	if err != nil {
		return 0, err
	}
	n, err := h.ReadAt(p, at)
	if rerr := h.Release(); err == nil {
		err = rerr
	}
	return n, err
}

// Size implements [disk.File].
func (f *File) Size() (int64, error) {
	h, err := f.Hold()
	if err != nil {
		return 0, err
	}
	flushErr := h.flush()
	size, err := h.file.Size()
	return size, errors.Join(flushErr, err, h.Release())
}

// Append is like WriteAt at the end of the file, but may keep the bytes in memory until Flush, Sync or
// another change. Readers see them immediately. They are lost if the process dies, so the caller needs
// another copy.
func (f *File) Append(p []byte, at int64) error {
	h, err := f.holdForWrite()
	if err != nil {
		return err
	}
	return f.changed(h, h.append(p, at))
}

// Flush writes the buffered appends, without syncing them. A failure is permanent.
func (f *File) Flush() error { return f.ifBuffering((*Handle).unbuffer) }

// WriteBack sets the route of later appends, and writes the full buffers that the file has in the pool. It reports whether
// the file is being written directly. Reads and appends continue meanwhile. Calls must not overlap, and a failure is permanent.
//
// The route returns to Cached by itself if the pool has no room, the file grows slowly, or its file system has no direct writes.
func (f *File) WriteBack(route Route) (direct bool, err error) {
	h := f.handle.Load()
	if f.cache == nil || h == nil || !h.hold() {
		return false, nil // an eviction writes all appends
	}
	if route != Cached && h.burst.Load() == nil {
		h.burst.Store(&burstTail{pool: &f.cache.pool})
	}
	if b := h.burst.Load(); b != nil {
		direct, err = b.writeBack(h.file, route)
	}
	return direct, errors.Join(err, h.Release())
}

// InPool reports whether the bytes between two positions are in the pool, as they were appended.
func (f *File) InPool(from, to int64) bool {
	h := f.handle.Load()
	if h == nil {
		return false
	}
	b := h.burst.Load()
	return b != nil && b.holds(from, to)
}

// WriteAt implements [disk.File].
func (f *File) WriteAt(p []byte, at int64) (int, error) {
	h, err := f.holdUnbuffered()
	if err != nil {
		return 0, err
	}
	n, err := h.file.WriteAt(p, at)
	return n, f.changed(h, err)
}

// WritevAt implements [disk.File].
func (f *File) WritevAt(pieces [][]byte, at int64) (int64, error) {
	h, err := f.holdUnbuffered()
	if err != nil {
		return 0, err
	}
	n, err := h.file.WritevAt(pieces, at)
	return n, f.changed(h, err)
}

// Truncate implements [disk.File].
func (f *File) Truncate(size int64) error {
	h, err := f.holdUnbuffered()
	if err != nil {
		return err
	}
	return f.changed(h, h.file.Truncate(size))
}

// ReleaseExcess is [disk.ReleaseExcess]. The caller keeps the file from being changed meanwhile, except by the flushing of
// earlier appends.
func (f *File) ReleaseExcess() error {
	h, err := f.Hold()
	if err != nil {
		return err
	}
	return errors.Join(h.releaseExcess(), h.Release())
}

// Sync implements [disk.File]. It also covers writes by other processes. A failure is permanent.
func (f *File) Sync() error {
	h, err := f.holdForWrite()
	if err != nil {
		return err
	}
	f.dirty.Store(false) // cleared first, so that a concurrent write sets it again
	if err = h.sync(); err != nil {
		f.dirty.Store(true)
		f.fail(err)
	}
	return errors.Join(err, h.Release())
}

// SyncBlocks is like Sync, but may omit the bytes after the last multiple of [disk.BlockSize].
func (f *File) SyncBlocks() error {
	h, err := f.holdForWrite()
	if err != nil {
		return err
	}
	b := h.burst.Load()
	if b == nil {
		return errors.Join(f.Sync(), h.Release())
	}
	if err = h.syncBlocks(b); err != nil {
		f.fail(err)
	}
	return errors.Join(err, h.Release())
}

// Forget implements [disk.File].
func (f *File) Forget(off, n int64) error {
	h, err := f.Hold()
	if err != nil {
		return err
	}
	return errors.Join(h.file.Forget(off, n), h.Release())
}

// StartWrite implements [disk.File]. An evicted file has already been synced.
func (f *File) StartWrite(off, n int64) error {
	h := f.handle.Load()
	if h == nil || !h.hold() {
		return nil
	}
	return errors.Join(h.file.StartWrite(off, n), h.Release())
}
