package disk

import (
	"errors"
	"math"
	"syscall"

	"golang.org/x/sys/unix"
)

// Space returns the size of the file system that holds dir and the bytes available to unprivileged users,
// as df does.
func Space(dir string) (total, available uint64, err error) {
	var s unix.Statfs_t
	if err := unix.Statfs(dir, &s); err != nil {
		return 0, 0, err
	}
	block := blockSize(&s)
	return s.Blocks * block, s.Bavail * block, nil
}

// Free implements FS.
func (OS) Free(dir string) (int64, error) {
	_, free, err := Space(dir)
	if err == nil {
		free = withinQuota(dir, free)
	}
	return int64(min(free, math.MaxInt64)), err
}

// Size returns the size of the file system that holds dir, or the largest number if that is not known.
func Size(fsys FS, dir string) int64 {
	if !isOS(fsys) {
		return math.MaxInt64
	}
	total, _, err := Space(dir)
	if err != nil {
		return math.MaxInt64
	}
	return int64(min(total, math.MaxInt64))
}

// ReleaseExcess frees the blocks that the file system has allocated beyond the end of a file. XFS allocates up to a growing
// file's size ahead, counts that as used, and keeps it for minutes. Nothing may write to the file meanwhile.
func ReleaseExcess(f File) error {
	if own, ok := f.(interface{ releaseExcess() error }); ok {
		return own.releaseExcess()
	}
	return nil
}

// IsFull reports whether err means that the file system or a disk quota has no space left.
func IsFull(err error) bool { return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) }
