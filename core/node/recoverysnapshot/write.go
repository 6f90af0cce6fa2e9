package recoverysnapshot

import (
	"errors"
	"fmt"
	"sync"

	"github.com/quorate/quorate/consensus/sdk/durablefs"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/core/storage/disk"
)

// headroom is the free space that a new copy must leave. A node stops if it cannot replace its other small files.
const headroom = 4 << 20

// writing holds the data directories whose copies this process is writing. A node does not wait for a write that hangs,
// and may start again in the same process. Two writers would share one draft, and so could damage the copy.
var writing sync.Map

// write replaces a data directory's copy atomically. After an error or a power cut, the file is the old one or the new.
func write(dataDir string, content []byte) error {
	_, busy := writing.LoadOrStore(dataDir, nil)
	if busy {
		return errors.New("an earlier write has not returned")
	}
	defer writing.Delete(dataDir)
	free, err := disk.OS{}.Free(dataDir)
	if err != nil {
		return fmt.Errorf("ask for the free space in %s: %w", dataDir, err)
	}
	if free < int64(len(content))+headroom {
		return fmt.Errorf("only %s are free in %s", humanize.Bytes(free), dataDir)
	}
	return durablefs.WriteFile(datadir.MetadataCopyOf(dataDir), content)
}
