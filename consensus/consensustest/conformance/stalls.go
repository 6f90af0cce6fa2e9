package conformance

import "time"

// A replica that is starved of CPU looks disruptive, or disrupted. Unexpected elections therefore count against a
// backend only if they occur in wrongWindows time windows with no quiet window in between. Windows in which the machine
// may be to blame are ignored, and at most maxWindows are tried.
const (
	wrongWindows = 3
	maxWindows   = 10
)

// machineStalls is the reason given for cutting a case short on such a machine.
const machineStalls = notSetUp + ": the machine stalls repeatedly"

// persists fails the case if window repeatedly finds unexpected elections. window returns the problem, or "", and
// whether this process stalled.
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
		// No replica campaigns more than once per election timeout, however the machine behaves.
		possible := len(cl.nodes) * int(time.Since(began)/cl.timing.ElectionTimeout)
		if stalled && after-before <= possible {
			continue
		}
		wrong++
		if wrong == wrongWindows {
			cl.t.giveUp(rule, "%s (%d times)", what, wrongWindows)
		}
	}
	cl.t.notRun(machineStalls)
}

// watch polls for d and reports whether this process stalled in the meantime. Only a small part of a stall counts
// towards d, since nothing could happen during it.
func (cl *cluster) watch(d time.Duration, look func()) (stalled bool) {
	_, stalled = cl.watchUntil(d, func() bool { look(); return false })
	return stalled
}

// watchUntil is like watch, but ends early once done returns true.
func (cl *cluster) watchUntil(d time.Duration, done func() bool) (reached, stalled bool) {
	limit := cl.timing.ElectionTimeout / 4
	for last := time.Now(); d > 0; {
		if done() {
			return true, stalled
		}
		cl.t.pause(2 * time.Millisecond)
		gap := time.Since(last)
		last = last.Add(gap)
		stalled = stalled || gap >= limit
		d -= min(gap, limit)
	}
	return false, stalled
}
