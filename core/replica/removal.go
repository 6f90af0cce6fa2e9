package replica

import (
	"context"
	"fmt"

	"github.com/quorate/quorate/core/log"
)

// kickRemoval schedules the removal of deleted directories. Any left by a stop or crash are removed
// after the next start.
func (m *Manager) kickRemoval() {
	select {
	case m.removal <- struct{}{}:
	default: // a signal is already pending
	}
}

// runRemoval removes deleted directories in the background.
func (m *Manager) runRemoval(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-m.removal:
		}
		if err := log.RemoveDeleted(ctx, m.cfg.fs(), m.cfg.DataDir); err != nil {
			return fmt.Errorf("remove deleted partitions: %w", err)
		}
	}
}
