//go:build !portable

package disk

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

func (f osFile) Sync() error { return f.control("fdatasync", unix.Fdatasync) }

// StartWrite must not wait for the writes. Waiting would consume their errors and hide them from Sync.
func (f osFile) StartWrite(off, n int64) error {
	return f.syncRange(off, n, unix.SYNC_FILE_RANGE_WRITE)
}

// excessUnit is a multiple of every block size. Less excess than this is not worth a call.
const excessUnit = 64 << 10

// releaseExcess punches a hole beyond the end. Truncating the file to its own size would wait for its dirty pages.
func (f osFile) releaseExcess() error {
	err := f.control("fallocate", func(fd int) error {
		var info unix.Stat_t
		if err := unix.Fstat(fd, &info); err != nil {
			return err
		}
		end, allocated := (info.Size+excessUnit-1)&^(excessUnit-1), info.Blocks*512
		if allocated <= end {
			return nil
		}
		return unix.Fallocate(fd, unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, end, allocated)
	})
	if errors.Is(err, errors.ErrUnsupported) {
		return nil
	}
	return err
}

var errOverlay = fmt.Errorf("%w on overlayfs; put the data directory on a volume", errors.ErrUnsupported)

// syncRange calls sync_file_range. On overlayfs that call would succeed without effect, because it acts on
// the overlay's inode, which has no pages.
func (f osFile) syncRange(off, n int64, flags int) error {
	return f.control("sync_file_range", func(fd int) error {
		var s unix.Statfs_t
		if unix.Fstatfs(fd, &s) == nil && s.Type == unix.OVERLAYFS_SUPER_MAGIC {
			return errOverlay
		}
		return unix.SyncFileRange(fd, off, n, flags)
	})
}

// Evict implements FS. The kernel reports a failed write once per open file, so Evict
// opens the file separately.
func (OS) Evict(name string, off, n int64) error {
	opened, err := open(name, os.O_RDONLY)
	if err != nil {
		return nil //nolint:nilerr // the file is gone, or no descriptor is free; its pages are left to the kernel
	}
	f := osFile{opened}
	err = f.syncRange(off, n, unix.SYNC_FILE_RANGE_WAIT_BEFORE)
	if err == nil {
		err = f.Forget(off, n)
	}
	return errors.Join(err, f.Close())
}
