package wal

import (
	"math"
	"time"
)

const (
	// maxInPlaceTime is how long one backlog may keep starting syncs.
	maxInPlaceTime = 250 * time.Millisecond
	// inPlaceRetry is how long syncs in place stay paused while the commit log is faster.
	inPlaceRetry = 30 * time.Second
	// paceWindow is roughly how many backlogs a pace covers.
	paceWindow = 8
)

// A pace is a moving average of the backlogs that were made durable in one way.
type pace struct{ bytes, seconds float64 }

// add counts at most maxInPlaceTime of a backlog, so that one disk stall does not decide.
func (p *pace) add(bytes int64, took time.Duration) {
	weight := float64(maxInPlaceTime) / float64(max(took, maxInPlaceTime))
	p.bytes += (weight*float64(bytes) - p.bytes) / paceWindow
	p.seconds += (weight*took.Seconds() - p.seconds) / paceWindow
}

func (p *pace) slowerThan(q pace) bool { return p.bytes*q.seconds < q.bytes*p.seconds }

// inPlacePolicy decides when a sync of one log costs less than writing its frames.
type inPlacePolicy struct {
	floor    int64         // CommitConfig.InPlaceBytes; 0 means never
	patience time.Duration // syncs in place are good enough if a backlog takes less
	fixed    bool          // ignore all timing, which would make crash tests unrepeatable

	// The best rounds describe the disk itself, because the others also waited for write-back.
	fastest   time.Duration // of all rounds: the fixed cost of a sync
	bandwidth float64       // of the best large round, in bytes per second; 0 without any

	written, synced pace // through the commit log, and in place
	lastSynced      time.Time
}

// newInPlacePolicy never syncs in place if the commit log has a disk of its own: the second write is then
// free, and the data directory's disk may be much slower.
func newInPlacePolicy(cfg CommitConfig, oneDisk, manual bool) inPlacePolicy {
	p := inPlacePolicy{patience: min(cfg.SyncInterval, maxInPlaceTime/2), fixed: manual, fastest: math.MaxInt64}
	if oneDisk {
		p.floor = cfg.InPlaceBytes
	}
	return p
}

// considers reports whether a backlog of this size might be synced in place.
func (p *inPlacePolicy) considers(bytes int64) bool { return p.floor > 0 && bytes >= p.floor }

// observeRound records a round of the commit log.
func (p *inPlacePolicy) observeRound(bytes int64, took time.Duration) {
	p.fastest = min(p.fastest, took)
	if p.considers(bytes) {
		p.bandwidth = max(p.bandwidth, float64(bytes)/max(took, time.Microsecond).Seconds())
	}
}

// observeBacklog records how long a whole backlog took to become durable.
func (p *inPlacePolicy) observeBacklog(bytes int64, took time.Duration, inPlace bool) {
	if !inPlace {
		p.written.add(bytes, took)
		return
	}
	if time.Since(p.lastSynced) >= inPlaceRetry {
		p.synced = pace{}
	}
	p.synced.add(bytes, took)
	p.lastSynced = time.Now()
}

// paused reports whether syncs in place are too slow, and slower than the commit log. That happens on a
// disk that allows few operations per second, or if the file system's journal is slow.
func (p *inPlacePolicy) paused() bool {
	return p.synced.seconds >= p.patience.Seconds() && p.synced.slowerThan(p.written) && time.Since(p.lastSynced) < inPlaceRetry
}

// leastBytes returns how many bytes a sync in place must save: what the disk could write during a sync.
func (p *inPlacePolicy) leastBytes() int64 {
	switch {
	case p.fixed:
		return p.floor
	case p.bandwidth == 0 || p.paused():
		return math.MaxInt64
	}
	return max(p.floor, int64(p.bandwidth*p.fastest.Seconds()))
}

// overdue reports whether the rest of a backlog must go through the commit log.
func (p *inPlacePolicy) overdue(began time.Time) bool {
	return !p.fixed && time.Since(began) >= maxInPlaceTime
}
