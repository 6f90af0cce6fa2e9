package replica

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/quorate/quorate/core/log"
)

// removals holds the directories of deleted partitions until runRemoval removes them. Any left by a stop or
// crash are removed after the next start.
type removals struct {
	dirs   *partitionSet[string]
	search atomic.Bool // the data directory may hold others
}

// kickRemoval schedules the removal of all deleted directories, which requires listing the data directory.
func (m *Manager) kickRemoval() {
	m.removals.search.Store(true)
	wake(m.removals.dirs.kick)
}

// runRemoval removes deleted directories in the background.
func (m *Manager) runRemoval(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-m.removals.dirs.kick:
		}
		if err := m.removeDeleted(ctx); err != nil {
			return fmt.Errorf("remove deleted partitions: %w", err)
		}
	}
}

func (m *Manager) removeDeleted(ctx context.Context) error {
	for dir := range m.removals.dirs.take() {
		if ctx.Err() != nil {
			return nil //nolint:nilerr // stopping is no failure
		}
		if err := log.RemoveGone(m.cfg.fs(), dir); err != nil {
			return err
		}
	}
	if !m.removals.search.Swap(false) {
		return nil
	}
	return log.RemoveDeleted(ctx, m.cfg.fs(), m.cfg.DataDir)
}
