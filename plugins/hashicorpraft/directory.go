package hashicorpraft

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/durablefs"
)

// trashFolder is the name of a group's folder while it is being removed.
const trashFolder = "destroyed"

func groupDir(dataDir string, g consensus.GroupID) string {
	return filepath.Join(dataDir, fmt.Sprintf("group-%d", g))
}

// removeGroup removes a closed group's folder, if there is one. The folder is renamed first, because a
// crash would otherwise leave a partial log, which looks like a damaged one. Calls must not overlap.
func removeGroup(dataDir string, g consensus.GroupID) error {
	if err := emptyTrash(dataDir); err != nil {
		return err
	}
	if err := os.Rename(groupDir(dataDir, g), filepath.Join(dataDir, trashFolder)); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	if err := durablefs.Sync(dataDir); err != nil {
		return err
	}
	return emptyTrash(dataDir)
}

// emptyTrash finishes a removal that was interrupted.
func emptyTrash(dataDir string) error { return os.RemoveAll(filepath.Join(dataDir, trashFolder)) }
