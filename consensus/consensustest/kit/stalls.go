package kit

import "time"

// A replica that gets no processor for a while looks like one that disturbs the
// others, or that is disturbed. So elections that should not be are held against a
// backend only if they are there in wrongWindows windows of time, and none of the
// windows between them was quiet. Those in which the machine may be to blame do not
// count, and maxWindows are tried.
const (
	wrongWindows = 3
	maxWindows   = 10
)

// standsStill is why a case is not run to its end on such a machine.
const standsStill = "the machine stands still again and again"

// persists ends the case if window finds something wrong with the elections again
// and again. It returns what that is, or "", and whether this process stood still.
func (cl *cluster) persists(rule string, window func() (what string, stalled bool)) {
	wrong := 0
	for range maxWindows {
		_, before := cl.t.checks.elections()
		began := time.Now()
		what, stalled := window()
		if what == "" {
			return
		}
		_, after := cl.t.checks.elections()
		// Nobody stands more than once in an election timeout, however the machine behaves.
		possible := len(cl.nodes) * int(time.Since(began)/cl.timing.ElectionTimeout)
		if stalled && after-before <= uint64(possible) {
			continue
		}
		if wrong++; wrong == wrongWindows {
			cl.t.giveUp(rule, "%s, and that %d times", what, wrongWindows)
		}
	}
	cl.t.notRun(standsStill)
}

// watch looks again and again for d, and reports whether this process got no
// processor meanwhile. Of the time in which it stood still only little is part of
// d, since nothing happened in it.
func (cl *cluster) watch(d time.Duration, look func()) (stalled bool) {
	limit := cl.timing.ElectionTimeout / 4
	for last := time.Now(); d > 0; {
		look()
		cl.t.pause(2 * time.Millisecond)
		gap := time.Since(last)
		last = last.Add(gap)
		stalled = stalled || gap >= limit
		d -= min(gap, limit)
	}
	return stalled
}
