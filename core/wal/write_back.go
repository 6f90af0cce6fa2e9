package wal

import (
	"context"
	"errors"

	"golang.org/x/sys/unix"
)

// writeBackStep is how many bytes are committed between two passes of runWriteBack.
//
// Appends leave dirty pages behind. If only checkpoints wrote them, seconds of data would reach the
// device at once and delay the commit log's syncs.
const writeBackStep = 4 << 20

// runWriteBack starts write-back for the logs that have grown. It stops if the system lacks the call.
// Any other error is permanent, like a failed sync.
func (c *Committer) runWriteBack(ctx context.Context) {
	var logs []*Participant
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.wantWriteBack:
		}
		c.mu.Lock()
		logs = append(logs[:0], c.dirty...)
		c.mu.Unlock()
		for _, l := range logs {
			err := l.hooks.WriteBack()
			if errors.Is(err, errors.ErrUnsupported) || errors.Is(err, unix.EINVAL) {
				c.log.Warn("write-back is not supported; expect latency peaks during checkpoints", "dir", l.dir, "error", err)
				return
			}
			if err != nil {
				_ = c.fail("write ahead of a checkpoint", err) // notifies every log
				return
			}
		}
		clear(logs)
	}
}
