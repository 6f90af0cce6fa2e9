package wal

import (
	"fmt"
	"path/filepath"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/wal/ring"
	"github.com/quorate/quorate/protocol/record"
)

// Peek reads what a replay would write into the logs of a stopped broker, and changes nothing. visit gets each log's
// batches in order, and nil when those so far no longer count. cfg.Dir is tried before the commit log's recorded place,
// because the data directory may be a copy. Batches that were synced in place appear as one empty batch at their last offset.
func Peek(fsys disk.FS, cfg CommitConfig, visit func(o Owner, batches []byte)) error {
	needed, err := (&claim{cfg: cfg, fsys: fsys}).recall()
	if err != nil || needed.clean {
		return err
	}
	for _, dir := range []string{cfg.Dir, needed.dir} {
		if id, err := readText(fsys, filepath.Join(dir, idFile)); err != nil {
			return err
		} else if id != needed.id {
			continue
		}
		found, err := ring.Inspect(fsys, dir, func(ring.Inspection) {}, func(f ring.Inspected) error {
			switch {
			case !f.Needed:
			case f.Type == ring.Batches:
				visit(ownerOf(f.Owner), f.Payload)
			case f.Type == ring.InPlace:
				r := f.Range()
				visit(ownerOf(f.Owner), record.NewPlaceholder(r.End-1, 0, r.LastEpoch()))
			case f.Type == ring.Barrier && f.Base == 0:
				visit(ownerOf(f.Owner), nil)
			}
			return nil
		})
		if err != nil {
			return err
		}
		return found.Damage
	}
	return fmt.Errorf("the commit log of %s was in %s: copy it to %s", cfg.DataDir, needed.dir, cfg.Dir)
}
