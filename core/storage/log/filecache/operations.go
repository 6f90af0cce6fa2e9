package filecache

import (
	"errors"

	"github.com/quorate/quorate/core/storage/disk"
)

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
	return f.changed(h, h.tail.append(h.file, p, at))
}

// Flush writes the buffered appends, without syncing them. A failure is permanent.
func (f *File) Flush() error {
	if h := f.handle.Load(); h == nil || h.tail.limit.Load() == 0 {
		return nil
	}
	f.mu.Lock() // an eviction makes hold fail for a moment, and may then keep the file open
	h := f.handle.Load()
	held := h != nil && h.hold()
	f.mu.Unlock()
	if !held {
		return nil
	}
	return errors.Join(h.flush(), h.Release())
}

// A Range is a part of a file.
type Range struct{ Position, Bytes int64 }

// WriteBacklog writes the full buffers that Append has set aside. If collect is set, it bypasses the page
// cache where it can and returns that range, and later appends set their full buffers aside too. Reads
// continue meanwhile, and so do appends that need no write. A failure is permanent.
func (f *File) WriteBacklog(collect bool) (Range, error) {
	h := f.handle.Load()
	if h == nil || !h.hold() {
		return Range{}, nil // an eviction writes the whole tail
	}
	written, err := h.tail.writeBacklog(h.file, collect)
	return written, errors.Join(err, h.Release())
}

// WriteAt implements [disk.File].
func (f *File) WriteAt(p []byte, at int64) (int, error) {
	h, err := f.holdFlushed()
	if err != nil {
		return 0, err
	}
	n, err := h.file.WriteAt(p, at)
	return n, f.changed(h, err)
}

// WritevAt implements [disk.File].
func (f *File) WritevAt(pieces [][]byte, at int64) (int64, error) {
	h, err := f.holdFlushed()
	if err != nil {
		return 0, err
	}
	n, err := h.file.WritevAt(pieces, at)
	return n, f.changed(h, err)
}

// Truncate implements [disk.File].
func (f *File) Truncate(size int64) error {
	h, err := f.holdFlushed()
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
	h.tail.writing.Lock()
	err = disk.ReleaseExcess(h.file)
	h.tail.writing.Unlock()
	return errors.Join(err, h.Release())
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
