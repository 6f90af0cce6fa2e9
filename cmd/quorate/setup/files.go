package setup

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	"github.com/quorate/quorate/core/node/outputfile"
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
	var entries []outputfile.Entry
	for _, name := range f.Names() {
		entries = append(entries, outputfile.Entry{Name: name, Content: f[name]})
	}
	err := outputfile.NewDirectory(dir, outputfile.Secret, entries)
	if errors.Is(err, outputfile.ErrNotEmpty) {
		return fmt.Errorf("%s is not empty; choose a new directory, so that no key is overwritten", dir)
	}
	return err
}
