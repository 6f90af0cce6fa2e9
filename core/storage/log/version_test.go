package log

import (
	"errors"
	"fmt"
	"testing"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/core/storage/log/logfile"
)

// TestNewerCheckpointIsNotDamaged opens a log whose checkpoint was written by a newer version. Ignoring it as corrupt
// would lose its contents.
func TestNewerCheckpointIsNotDamaged(t *testing.T) {
	fsys := disktest.New()
	putFile(t, fsys, "/data/t-0/"+logfile.CheckpointFile, sealed(fmt.Appendf(nil, "%d\n%scrc ", logfile.Version+1, "start 7\nsomething new\n")))
	_, err := logfile.ReadCheckpoint(fsys, "/data/t-0")
	if newer, ok := errors.AsType[*disk.VersionError](err); !ok || newer.Version != logfile.Version+1 {
		t.Errorf("got %v", err)
	}
}
