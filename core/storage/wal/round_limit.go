package wal

import (
	"math"
	"time"
)

// transferPerOverhead is the target ratio of a round's transfer time to its fixed cost.
const transferPerOverhead = 2

// roundLimit bounds the size of a round that has several parts. When the queue is full, an append waits for
// one round, so rounds should be small. Each round has a fixed cost, so the limit grows with that cost.
type roundLimit struct {
	bytes     int64
	partBytes int64
	fixed     bool

	estimate int64         // the limit that the last round alone suggested
	latency  time.Duration // of the fastest write so far; on network storage it outweighs the sync
}

// newRoundLimit fixes the limit for manual steps, because timing would make crash tests unrepeatable. The
// fixed limit allows rounds of several parts, so that those tests cover them.
func newRoundLimit(partBytes int64, manual bool) roundLimit {
	if manual {
		return roundLimit{bytes: 3 * partBytes, fixed: true}
	}
	return roundLimit{partBytes: partBytes, latency: math.MaxInt64}
}

// observe adapts the limit to a committed round. A small round says nothing about the disk's bandwidth.
func (l *roundLimit) observe(bytes int64, writing, syncing time.Duration) {
	l.latency = min(l.latency, writing)
	if !l.fixed && bytes >= l.partBytes {
		overhead, transfer := l.latency+syncing, writing-l.latency
		estimate := bytes * transferPerOverhead * overhead.Microseconds() / max(1, transfer.Microseconds())
		l.bytes, l.estimate = min(estimate, l.estimate), estimate // one slow sync must not cause a large round
	}
}
