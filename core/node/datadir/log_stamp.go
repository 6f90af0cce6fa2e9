package datadir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	sdkdir "github.com/quorate/quorate/consensus/sdk/datadir"
)

// logStampFile is the broker's only file in the directory of a metadata log.
const logStampFile = ".quorate-stamp"

// LogStamp implements identity.LogStamp for the current generation of the metadata log.
type LogStamp struct{ Dir *Dir }

// Read returns 0 after any error. The backend reports a directory that cannot be read.
func (s LogStamp) Read() uint64 {
	if dir, err := s.Dir.LogDirInUse(); err == nil {
		if found, _ := readCounters(filepath.Join(dir, logStampFile)); len(found) > 0 {
			return found[0].count
		}
	}
	return 0
}

func (s LogStamp) Write(position uint64) error {
	dir, err := s.Dir.LogDirInUse()
	if err != nil {
		return err
	}
	return sdkdir.WriteFile(filepath.Join(dir, logStampFile), counter{"position", position}.appendTo(nil))
}

// removeLogStamp removes what "mv DIR/*" leaves behind. A backend starts no new log beside a file that it does not know.
func removeLogStamp(dir string) error {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, e := range entries {
		if strings.Contains(e.Name(), logStampFile) {
			err = errors.Join(err, os.Remove(filepath.Join(dir, e.Name())), sdkdir.Sync(dir))
		}
	}
	return err
}
