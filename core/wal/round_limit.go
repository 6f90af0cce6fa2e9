package wal

import "time"

// writePerSync is the target ratio of a round's write time to its sync time.
const writePerSync = 2

// roundLimit bounds the size of a round that has several parts. When the queue is full, an append waits for
// one round, so rounds should be small. Each round costs a sync, so the limit grows when syncs are slow.
type roundLimit struct {
	bytes     int64
	partBytes int64
	fixed     bool
}

// newRoundLimit fixes the limit for manual steps, because timing would make crash tests unrepeatable. The
// fixed limit allows rounds of several parts, so that those tests cover them.
func newRoundLimit(partBytes int64, manual bool) roundLimit {
	if manual {
		return roundLimit{bytes: 3 * partBytes, fixed: true}
	}
	return roundLimit{partBytes: partBytes}
}

// observe adapts the limit to a committed round. A small round says nothing about the disk's bandwidth.
func (l *roundLimit) observe(bytes int64, writing, syncing time.Duration) {
	if !l.fixed && bytes >= l.partBytes {
		l.bytes = bytes * writePerSync * syncing.Microseconds() / max(1, writing.Microseconds())
	}
}
