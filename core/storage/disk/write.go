package disk

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
)

// maxSmallFile is the largest file that ReadFile accepts, in bytes.
const maxSmallFile = 1 << 30

// smallFile is how many bytes ReadFile reads before it asks for the size. Most files read at startup
// are smaller, which saves a system call each.
const smallFile = 4 << 10

var scratches = sync.Pool{New: func() any { return new([smallFile]byte) }}

// ReadFile returns the content of a small file.
func ReadFile(fsys FS, name string) (b []byte, err error) {
	f, err := fsys.OpenFile(name, os.O_RDONLY)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	scratch := scratches.Get().(*[smallFile]byte) //nolint:errcheck // the pool holds nothing else
	defer scratches.Put(scratch)
	n, err := f.ReadAt(scratch[:], 0)
	if errors.Is(err, io.EOF) {
		return bytes.Clone(scratch[:n]), nil // non-nil even for an empty file
	}
	if err != nil {
		return nil, err
	}
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	if size > maxSmallFile {
		return nil, fmt.Errorf("%s: %d bytes is too large for this kind of file", name, size)
	}
	b = make([]byte, size)
	if _, err := io.ReadFull(io.NewSectionReader(f, 0, size), b); err != nil {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	return b, nil
}

// WriteFile replaces the content of a file in place. If sync is set, the content is
// made durable, but the name is not.
func WriteFile(fsys FS, name string, b []byte, sync bool) (err error) {
	f, err := fsys.OpenFile(name, os.O_RDWR|os.O_CREATE)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if err := f.Truncate(0); err != nil {
		return err
	}
	if _, err := f.WriteAt(b, 0); err != nil {
		return err
	}
	if sync {
		return f.Sync()
	}
	return nil
}

// TmpSuffix marks files that a crash may leave half written.
const TmpSuffix = ".tmp"

// ReplaceFile replaces a file atomically: a crash leaves either the old content or the new.
// The new content is durable once it returns.
func ReplaceFile(fsys FS, name string, b []byte) error {
	if err := WriteFile(fsys, name+TmpSuffix, b, true); err != nil {
		return fmt.Errorf("write %s: %w", name+TmpSuffix, err)
	}
	if err := fsys.Rename(name+TmpSuffix, name); err != nil {
		return err
	}
	return fsys.SyncDir(filepath.Dir(name))
}

// RemoveIfThere removes a file if it exists.
func RemoveIfThere(fsys FS, name string) error {
	if err := fsys.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
