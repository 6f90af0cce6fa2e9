//go:build !portable

package datadir

import (
	"os"

	"golang.org/x/sys/unix"
)

// allocate makes an empty file occupy size bytes of the disk.
func allocate(f *os.File, size int64) error { return unix.Fallocate(int(f.Fd()), 0, 0, size) }
