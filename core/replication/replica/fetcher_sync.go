package replica

import (
	"context"
	"time"

	"github.com/quorate/quorate/core/storage/log"
)

// After a small response, a fetcher briefly waits for the disk. Its next fetch then carries the new
// durable ends, which saves a report, and finds more records at the leader (ADR 0011).
const (
	// smallResponseBytes is the largest response after which the fetcher waits. After a larger one, saving
	// a report is not worth the delay.
	smallResponseBytes = 1 << 20
	// maxSyncWait keeps a slow disk from delaying the next fetch.
	maxSyncWait = 5 * time.Millisecond
)

// copied summarizes the records of one fetch response.
type copied struct {
	bytes int
	last  *log.Log // the last log whose new records are not safe yet, or nil
}

func (c *copied) add(l *log.Log, bytes int) {
	c.bytes += bytes
	if bytes > 0 && l.Safe() < l.End() {
		c.last = l
	}
}

// awaitDurable waits for the records of a small response. The commit log syncs small appends in order, so
// the last one usually covers the others. A report follows for the rest.
func (c copied) awaitDurable(ctx context.Context) {
	if c.last == nil || c.bytes > smallResponseBytes {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, maxSyncWait)
	defer cancel()
	_ = c.last.Sync(ctx, c.last.End()) // Partition.committed handles a failure, and a report follows a timeout
}
