package housekeeping

import (
	"context"
	"fmt"

	"github.com/quorate/quorate/core/storage/log"
)

// Remove schedules the removal of a deleted log's directory, which has a log.GoneName.
func (k *Keeper) Remove(dir string) { k.removals.push(dir) }

// RemoveLeftovers schedules the removal of all such directories, which a stop or a crash may have left.
// It lists the data directory.
func (k *Keeper) RemoveLeftovers() {
	k.search.Store(true)
	wake(k.removals.kick)
}

// runRemoval removes deleted directories in the background.
func (k *Keeper) runRemoval(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-k.removals.kick:
		}
		if err := k.removeDeleted(ctx); err != nil {
			return fmt.Errorf("remove deleted partitions: %w", err)
		}
	}
}

func (k *Keeper) removeDeleted(ctx context.Context) error {
	for _, dir := range k.removals.take() {
		if ctx.Err() != nil {
			return nil //nolint:nilerr // stopping is no failure
		}
		if err := log.RemoveGone(k.cfg.FS, dir); err != nil {
			return err
		}
	}
	if !k.search.Swap(false) {
		return nil
	}
	return log.RemoveDeleted(ctx, k.cfg.FS, k.cfg.DataDir)
}
