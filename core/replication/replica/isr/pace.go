package isr

import "time"

// pace holds samples of the leader's log end that a follower has yet to reach, oldest first. A
// follower keeps fetching while its disk works, so under load its durable end never equals the
// leader's current end.
type pace struct {
	ends [4]int64
	at   [4]time.Time
	n    int
}

// note adds a sample, unless there is a recent sample or no room is left.
func (p *pace) note(end int64, now time.Time, lagMax time.Duration) {
	if p.n == len(p.ends) || p.n > 0 && now.Sub(p.at[p.n-1]) < lagMax/time.Duration(len(p.ends)) {
		return
	}
	p.ends[p.n], p.at[p.n] = end, now
	p.n++
}

// reached removes the samples up to offset safe and returns the time of the latest.
func (p *pace) reached(safe int64) (at time.Time, ok bool) {
	k := 0
	for k < p.n && p.ends[k] <= safe {
		at, ok = p.at[k], true
		k++
	}
	copy(p.ends[:], p.ends[k:p.n])
	copy(p.at[:], p.at[k:p.n])
	p.n -= k
	return at, ok
}
