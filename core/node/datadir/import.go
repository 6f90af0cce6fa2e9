package datadir

import (
	"errors"
	"io/fs"
	"os"
	"strings"
)

// importSuffix ends the name of a marker that an interrupted 'consensus import' of an earlier release has left.
const importSuffix = ".import"

func (d *Dir) importMarker() string { return logPath(d.Path, d.id.Backend+importSuffix) }

// forgetImports removes the markers of interrupted imports, which would keep the node from switching to their backends.
func (d *Dir) forgetImports() error {
	entries, err := os.ReadDir(logPath(d.Path, ""))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, e := range entries {
		if e.Type().IsRegular() && strings.HasSuffix(e.Name(), importSuffix) {
			err = errors.Join(err, os.Remove(logPath(d.Path, e.Name())))
		}
	}
	return err
}
