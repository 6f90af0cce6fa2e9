package wal

import "time"

const (
	// maxInPlaceTime is how long one backlog may keep starting syncs.
	maxInPlaceTime = 250 * time.Millisecond
	// paceWindow is roughly how many backlogs a pace covers.
	paceWindow = 8
	// paceLifetime is how long a pace stays valid without another backlog.
	paceLifetime = 15 * time.Second
	// commitLogMargin is how many times faster the commit log must be to win. Its pace leaves out the
	// write-back that its segments still need.
	commitLogMargin = 1.5
)

// A pace is a moving average of the backlogs that were made durable in one way.
type pace struct {
	bytes, seconds float64
	measured       time.Time
}

// add counts at most maxInPlaceTime of a backlog, so that one disk stall does not decide.
func (p *pace) add(bytes int64, took time.Duration) {
	if !p.valid() {
		*p = pace{}
	}
	weight := float64(maxInPlaceTime) / float64(max(took, maxInPlaceTime))
	p.bytes += (weight*float64(bytes) - p.bytes) / paceWindow
	p.seconds += (weight*took.Seconds() - p.seconds) / paceWindow
	p.measured = time.Now()
}

func (p *pace) valid() bool    { return time.Since(p.measured) < paceLifetime }
func (p *pace) speed() float64 { return p.bytes / p.seconds }

// inPlacePolicy prefers syncs in place while they keep up, and otherwise chooses the way that it has
// measured to be faster. The commit log wins on disks with slow syncs or few operations per second.
type inPlacePolicy struct {
	least int64 // CommitConfig.InPlaceBytes; 0 means never
	fixed bool  // ignore all timing, which would make crash tests unrepeatable

	// Syncs in place are behind once the average backlog reaches either limit.
	maxBytes, maxSeconds float64

	written, synced pace // through the commit log, and in place
}

// newInPlacePolicy never syncs in place if the commit log has a disk of its own: the second write is then
// free, and the data directory's disk may be much slower.
func newInPlacePolicy(cfg CommitConfig, oneDisk, manual bool) inPlacePolicy {
	if !oneDisk {
		return inPlacePolicy{}
	}
	return inPlacePolicy{
		least: cfg.InPlaceBytes, fixed: manual,
		maxBytes: float64(cfg.QueueBytes) * 3 / 4, maxSeconds: min(cfg.SyncInterval, maxInPlaceTime/2).Seconds(),
	}
}

// considers reports whether a backlog of this size could be synced in place.
func (p *inPlacePolicy) considers(bytes int64) bool { return p.least > 0 && bytes >= p.least }

// prefersInPlace reports whether the busy logs of the next backlog should be synced in place.
func (p *inPlacePolicy) prefersInPlace() bool {
	behind := p.synced.valid() && (p.synced.bytes >= p.maxBytes || p.synced.seconds >= p.maxSeconds)
	return p.fixed || !behind || p.written.valid() && p.written.speed() < commitLogMargin*p.synced.speed()
}

// overdue reports whether the rest of a backlog must go through the commit log.
func (p *inPlacePolicy) overdue(began time.Time) bool {
	return !p.fixed && time.Since(began) >= maxInPlaceTime
}

// observe records how long a whole backlog took to become durable.
func (p *inPlacePolicy) observe(bytes int64, took time.Duration, inPlace bool) {
	if inPlace {
		p.synced.add(bytes, took)
	} else {
		p.written.add(bytes, took)
	}
}
