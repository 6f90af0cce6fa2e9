package datadir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log"
)

// checkMovable fails if a log's directory is a mount point, which cannot be renamed.
func checkMovable(dir string) error {
	if log.IsSymlink(dir) {
		return nil
	}
	// A bind mount may be of the same device. Linux refuses a rename across mounts before it looks for the file.
	absent := filepath.Base(asideName("probe"))
	parent := filepath.Dir(dir)
	if disk.Separate(disk.OS{}, dir, parent) || errors.Is(os.Rename(filepath.Join(dir, absent), filepath.Join(parent, absent)), syscall.EXDEV) {
		return fmt.Errorf("%s is a mount point, so it cannot be set aside: mount the disk at %s instead, with the log in %s below it", dir, parent, filepath.Base(dir))
	}
	return nil
}

// checkWritable fails if no directory can be made in dir, as on a disk that is read-only or out of inodes.
func checkWritable(dir string) error {
	probe, err := os.MkdirTemp(dir, "probe-*")
	if err != nil {
		return unusable(dir, err)
	}
	return os.Remove(probe)
}
