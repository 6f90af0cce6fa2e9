package standin

import (
	"fmt"
	"io/fs"
	"os"
	"syscall"

	"github.com/quorate/quorate/core/storage/disk"
)

// The disk must have room for the copy, for two stand-ins, and for the files that backends allocate in advance.
const (
	roomFactor = 3
	roomMargin = 256 << 20
)

// copyDir copies a backend's directory, unless that might fill the disk under a running node.
func copyDir(from, to string) error {
	if err := os.MkdirAll(to, 0o700); err != nil {
		return err
	}
	source, needed := os.DirFS(from), int64(roomMargin)
	err := fs.WalkDir(source, ".", func(_ string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.Type() == fs.ModeSymlink { // the copy would write to the original through it
			return fmt.Errorf("%s is a symbolic link", d.Name())
		}
		info, err := d.Info()
		if err == nil {
			needed += roomFactor * info.Size()
		}
		return err
	})
	if err != nil {
		return err
	}
	if free, err := (disk.OS{}).Free(to); err == nil && free < needed {
		return fmt.Errorf("%d MiB are needed: %w", needed>>20, syscall.ENOSPC)
	}
	return os.CopyFS(to, source)
}
