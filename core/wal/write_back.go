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

// runWriteBack begins to write what logs have grown by. It promises nothing. A system that
// does not have the call goes without; any other error is final, as that of a sync is.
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
				c.log.Warn("the disk is not written to ahead of checkpoints: latencies will have peaks", "dir", l.dir, "error", err)
				return
			}
			if err != nil {
				_ = c.fail("write ahead of a checkpoint", err) // told to every log
				return
			}
		}
		clear(logs)
	}
}
