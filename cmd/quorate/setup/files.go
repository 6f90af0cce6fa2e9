package setup

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
)

// Files holds the content of files by relative path.
type Files map[string][]byte

// Names returns the paths in order.
func (f Files) Names() []string { return slices.Sorted(maps.Keys(f)) }

func (f Files) add(folder string, files Files) {
	for name, content := range files {
		f[filepath.Join(folder, name)] = content
	}
}

// Write writes the files to a new or empty directory. Only their owner can read them.
func (f Files) Write(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if len(entries) > 0 {
		return fmt.Errorf("%s is not empty; choose a new directory, so that no key is overwritten", dir)
	}
	for _, name := range f.Names() {
		if err := create(filepath.Join(dir, name), f[name]); err != nil {
			return fmt.Errorf("%w; nothing in %s is usable", err, dir)
		}
	}
	return nil
}

func create(path string, content []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = file.Write(content)
	return errors.Join(err, file.Sync(), file.Close())
}
