package raftwal

import (
	"errors"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft-wal/types"

	"github.com/quorate/quorate/consensus/sdk/durablefs"
)

// disk implements types.VFS on the operating system's files.
type disk struct{}

// ListDir implements types.VFS.
func (disk) ListDir(dir string) (names []string, err error) {
	files, err := os.ReadDir(dir)
	for _, f := range files {
		names = append(names, f.Name())
	}
	return names, err
}

// Create returns a new file of size zeros, whose name is durable.
func (disk) Create(dir, name string, size uint64) (types.WritableFile, error) {
	f, err := os.OpenFile(filepath.Join(dir, name), os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return nil, err
	}
	err = allocate(f, int64(size))
	if err == nil {
		err = durablefs.Sync(dir)
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// Delete needs no sync: a file that reappears after a crash is unlisted, and is removed again.
func (disk) Delete(dir, name string) error { return os.Remove(filepath.Join(dir, name)) }

// OpenReader implements types.VFS.
func (disk) OpenReader(dir, name string) (types.ReadableFile, error) {
	return os.Open(filepath.Join(dir, name))
}

// OpenWriter implements types.VFS.
func (disk) OpenWriter(dir, name string) (types.WritableFile, error) {
	return os.OpenFile(filepath.Join(dir, name), os.O_RDWR, 0)
}

// rewriteFile makes a file written by a previous process durable, with its name; see durablefs.Rewrite. It
// ignores a missing file.
func rewriteFile(dir, name string) error {
	f, err := os.OpenFile(filepath.Join(dir, name), os.O_RDWR, 0)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	info, err := f.Stat()
	if err == nil {
		err = durablefs.Rewrite(durablefs.File{File: f}, 0, info.Size())
	}
	if err == nil {
		err = f.Sync()
	}
	if err == nil {
		err = durablefs.Sync(dir)
	}
	return errors.Join(err, f.Close())
}
