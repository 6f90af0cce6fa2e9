package replica

import (
	"context"
	"fmt"
	"time"

	"github.com/quorate/quorate/core/log"
)

const (
	// tailInterval is how long records may be in the commit log and in memory, but not in their segment.
	tailInterval = time.Second
	// tailHeadroom is the free disk space below which appends are not buffered. Buffered records have no
	// space in their segments yet, so a node that filled its disk could not replay them and start again.
	// No disk can write this much within headroomInterval.
	tailHeadroom     = 1 << 30
	headroomInterval = 100 * time.Millisecond
)

// runTails writes buffered appends to their segments, so that idle partitions hold no buffer and tools
// that read the files see recent records.
func (m *Manager) runTails(ctx context.Context) error {
	tick := time.NewTicker(headroomInterval)
	defer tick.Stop()
	for ticks := 0; ; ticks++ {
		free, err := m.cfg.fs().Free(m.cfg.DataDir)
		tight := err != nil || free < tailHeadroom // unknown space counts as none
		m.files.WriteThrough(tight)
		if err := m.flushTails(tight, ticks); err != nil {
			m.fail(fmt.Errorf("%w: append: %w", log.ErrFailed, err))
			return nil
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}

func (m *Manager) flushTails(tight bool, ticks int) error {
	switch {
	case tight:
		return m.files.Flush()
	case ticks%int(tailInterval/2/headroomInterval) == 0: // a record stays for at most two calls
		return m.files.FlushSlow()
	}
	return nil
}
