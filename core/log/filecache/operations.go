package filecache

import (
	"errors"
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
	size, err := h.Size()
	return size, errors.Join(err, h.Release())
}

// WriteAt implements [disk.File].
func (f *File) WriteAt(p []byte, at int64) (int, error) {
	h, err := f.holdToChange()
	if err != nil {
		return 0, err
	}
	n, err := h.WriteAt(p, at)
	return n, f.changed(h, err)
}

// WritevAt implements [disk.File].
func (f *File) WritevAt(pieces [][]byte, at int64) (int64, error) {
	h, err := f.holdToChange()
	if err != nil {
		return 0, err
	}
	n, err := h.WritevAt(pieces, at)
	return n, f.changed(h, err)
}

// Truncate implements [disk.File].
func (f *File) Truncate(size int64) error {
	h, err := f.holdToChange()
	if err != nil {
		return err
	}
	return f.changed(h, h.Truncate(size))
}

// Sync implements [disk.File]. It also covers writes by other processes. A failure is permanent.
func (f *File) Sync() error {
	h, err := f.holdToChange()
	if err != nil {
		return err
	}
	f.dirty.Store(false) // cleared first, so that a concurrent write sets it again
	if err = h.Sync(); err != nil {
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
	return errors.Join(h.Forget(off, n), h.Release())
}

// StartWrite implements [disk.File]. An evicted file has already been synced.
func (f *File) StartWrite(off, n int64) error {
	h := f.handle.Load()
	if h == nil || !h.hold() {
		return nil
	}
	return errors.Join(h.StartWrite(off, n), h.Release())
}
