package isr

import "time"

// pace is where the leader's log ended at some moments that a follower has yet to
// reach, the earliest first. A follower fetches on while its disk is at work, so that
// what it has durably may be several fetches behind and never at the end.
type pace struct {
	ends [4]int64
	at   [4]time.Time
	n    int
}

// note remembers a moment, unless there is a recent one or no room.
func (p *pace) note(end int64, now time.Time, lagMax time.Duration) {
	if p.n == len(p.ends) || p.n > 0 && now.Sub(p.at[p.n-1]) < lagMax/time.Duration(len(p.ends)) {
		return
	}
	p.ends[p.n], p.at[p.n] = end, now
	p.n++
}

// reached forgets the moments whose end a follower has, and returns the latest.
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
