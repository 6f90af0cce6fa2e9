package wal

import (
	"math"
	"time"
)

// maxInPlaceTime is how long one backlog may keep starting syncs. It limits the harm on a disk whose syncs
// have become much slower than its best.
const maxInPlaceTime = 250 * time.Millisecond

// inPlacePolicy decides when a sync of one log costs less than writing its frames. It judges the disk by
// its best rounds, because the others also waited for write-back.
type inPlacePolicy struct {
	floor int64 // CommitConfig.InPlaceBytes; 0 means never
	fixed bool  // ignore all timing, which would make crash tests unrepeatable

	fastest   time.Duration // of all rounds: the fixed cost of a sync
	bandwidth float64       // of the best large round, in bytes per second; 0 without any
}

// newInPlacePolicy never syncs in place if the commit log has a disk of its own: the second write is then
// free, and the data directory's disk may be much slower.
func newInPlacePolicy(floor int64, oneDisk, manual bool) inPlacePolicy {
	if !oneDisk {
		floor = 0
	}
	return inPlacePolicy{floor: floor, fixed: manual, fastest: math.MaxInt64}
}

// observe records a committed round.
func (p *inPlacePolicy) observe(bytes int64, took time.Duration) {
	p.fastest = min(p.fastest, took)
	if bytes >= p.floor {
		p.bandwidth = max(p.bandwidth, float64(bytes)/max(took, time.Microsecond).Seconds())
	}
}

// leastBytes returns how many bytes a sync in place must save: what the disk could write during a sync.
func (p *inPlacePolicy) leastBytes() int64 {
	switch {
	case p.floor == 0 || p.bandwidth == 0 && !p.fixed:
		return math.MaxInt64
	case p.fixed:
		return p.floor
	}
	return max(p.floor, int64(p.bandwidth*p.fastest.Seconds()))
}

// overdue reports whether the rest of a backlog must go through the commit log.
func (p *inPlacePolicy) overdue(began time.Time) bool {
	return !p.fixed && time.Since(began) >= maxInPlaceTime
}
