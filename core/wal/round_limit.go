package wal

import "time"

// writePerSync is how many times longer than its sync a full round's write should take.
const writePerSync = 2

// roundLimit is the size at which a lazy append starts another round. Lazy appends fill the queue whenever
// the disk is behind, and then wait for a whole round, so rounds should be small. Each costs a sync, though,
// so they grow on a disk whose syncs are slow.
type roundLimit struct {
	bytes       int64
	least, most int64
}

// newRoundLimit starts at the largest size, which is safe on any disk. With manual steps the limit is
// fixed, because the clock would make them unrepeatable.
func newRoundLimit(cfg CommitConfig, manual bool) roundLimit {
	most := max(cfg.LazyRoundBytes, cfg.QueueBytes)
	if manual {
		most = cfg.LazyRoundBytes
	}
	return roundLimit{bytes: most, least: cfg.LazyRoundBytes, most: most}
}

// observe adapts the limit to a committed round. A small round says nothing about the disk's bandwidth.
func (l *roundLimit) observe(bytes int64, writing, syncing time.Duration) {
	if bytes >= l.least {
		ideal := bytes * writePerSync * syncing.Microseconds() / max(1, writing.Microseconds())
		l.bytes = min(max(ideal, l.least), l.most)
	}
}
