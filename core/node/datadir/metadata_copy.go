package datadir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/quorate/quorate/consensus/sdk/durablefs"
)

// MetadataCopyOf returns the file in which a member keeps its own copy of the metadata; see package recoverysnapshot.
func MetadataCopyOf(path string) string { return filepath.Join(path, "metadata.qa") }

func (r *Restore) stagedCopy() string { return MetadataCopyOf(r.Path) + ".restore" }

// StageCopy stores the restored metadata, which Commit makes the node's copy. The cluster can then leave the new backend
// even if that never starts. Call it before Prepare.
func (r *Restore) StageCopy(content []byte) error {
	if err := durablefs.WriteFile(r.stagedCopy(), content); err != nil {
		return unusable(r.Path, err)
	}
	return nil
}

// adoptCopy puts the staged copy in place, unless it is there already. An observer has none.
func (r *Restore) adoptCopy() error {
	err := os.Rename(r.stagedCopy(), MetadataCopyOf(r.Path))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return durablefs.Sync(r.Path)
}
