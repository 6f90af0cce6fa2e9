package datadir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/quorate/quorate/consensus/sdk/durablefs"
)

// logPositionFile is the broker's only file in the directory of a metadata log.
const logPositionFile = ".quorate-stamp"

// LogPosition implements stalediskguard.LogPosition for the current generation of the metadata log.
type LogPosition struct{ Dir *Dir }

// Read returns 0 after any error. The backend reports a directory that cannot be read.
func (p LogPosition) Read() uint64 {
	if dir, err := p.Dir.LogDirInUse(); err == nil {
		if found, _ := readCounters(filepath.Join(dir, logPositionFile)); len(found) > 0 {
			return found[0].count
		}
	}
	return 0
}

func (p LogPosition) Write(position uint64) error {
	dir, err := p.Dir.LogDirInUse()
	if err != nil {
		return err
	}
	return durablefs.WriteFile(filepath.Join(dir, logPositionFile), counter{"position", position}.appendTo(nil))
}

// removeLogPosition removes what "mv DIR/*" leaves behind. A backend starts no new log beside a file that it does not know.
func removeLogPosition(dir string) error {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	for _, e := range entries {
		if !strings.Contains(e.Name(), logPositionFile) {
			continue
		}
		if err := os.Remove(filepath.Join(dir, e.Name())); err != nil {
			return err
		}
		if err := durablefs.Sync(dir); err != nil {
			return err
		}
	}
	return nil
}
