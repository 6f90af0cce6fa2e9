package datadir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/quorate/quorate/core/storage/disk"
)

// Startup replaces a few small files. reserveFile reserves space for them, so that a node
// whose partitions have filled the disk can still start and delete topics.
const (
	reserveFile  = ".reserve"
	reserveBytes = 2 << 20
)

// release frees the reserved space for the current start.
func (d *Dir) release() error {
	err := os.Remove(filepath.Join(d.Path, reserveFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// Reserve sets space aside for the next start; call it once the node has started. On a full
// disk it leaves half of the free space for the small files that a running node replaces. It
// does nothing on a file system that cannot preallocate.
func (d *Dir) Reserve() error {
	free, err := disk.OS{}.Free(d.Path)
	if err != nil {
		return &fs.PathError{Op: "statfs", Path: d.Path, Err: err}
	}
	size := min(reserveBytes, free/2)
	path := filepath.Join(d.Path, reserveFile)
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	err = allocate(f, max(size, 1))
	if err = errors.Join(err, f.Close()); err != nil {
		err = errors.Join(&fs.PathError{Op: "allocate", Path: path, Err: err}, os.Remove(path))
	}
	if errors.Is(err, errors.ErrUnsupported) {
		return nil
	}
	return err
}
