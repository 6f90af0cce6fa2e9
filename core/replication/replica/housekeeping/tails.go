package housekeeping

import (
	"context"
	"fmt"
	"time"

	"github.com/quorate/quorate/core/storage/log"
)

const (
	// tailInterval is how long records may be in the commit log and in memory, but not in their segment.
	// In a burst, a partition that keeps growing is written by size instead.
	tailInterval = time.Second
	// tailHeadroom is the free disk space below which appends are not buffered. Buffered records have no
	// space in their segments yet, so a node that filled its disk could not replay them and start again.
	// No disk can write this much within headroomInterval.
	tailHeadroom     = 1 << 30
	headroomInterval = 100 * time.Millisecond
)

// runTails writes buffered appends to their segments, so that idle partitions hold no buffer and tools
// that read the files see recent records.
func (k *Keeper) runTails(ctx context.Context) error {
	tick := time.NewTicker(headroomInterval)
	defer tick.Stop()
	for ticks := 0; ; ticks++ {
		free, err := k.cfg.FS.Free(k.cfg.DataDir)
		tight := err != nil || free < tailHeadroom // unknown space counts as none
		k.cfg.Files.WriteThrough(tight)
		if err := k.flushTails(tight, ticks); err != nil {
			return fmt.Errorf("%w: append: %w", log.ErrFailed, err)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}

func (k *Keeper) flushTails(tight bool, ticks int) error {
	switch {
	case tight:
		return k.cfg.Files.Flush()
	case ticks%int(tailInterval/2/headroomInterval) == 0: // a record stays for at most two calls
		return k.cfg.Files.FlushSlow()
	}
	return nil
}
