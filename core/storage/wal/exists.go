package wal

import (
	"path/filepath"

	"github.com/quorate/quorate/core/storage/disk"
)

// Exists reports whether a directory is known to hold a commit log.
func Exists(fsys disk.FS, dir string) bool {
	id, err := readText(fsys, filepath.Join(dir, idFile))
	return err == nil && id != ""
}
