package conformance

import (
	"fmt"
	"slices"
	"time"
)

// timedRules are the rules that state a time limit.
var timedRules = []string{"D6", "L2", "L3", "L4", "L6", "T5"}

// Timed is the longest time that the kit has observed for something that a rule limits.
type Timed struct {
	Rule    string  `json:"rule"`
	What    string  `json:"what"`
	Seconds float64 `json:"seconds"`
	Limit   float64 `json:"limit_seconds"`
}

// String returns the observation in a few words.
func (t Timed) String() string {
	return fmt.Sprintf("%s took up to %.3f s (limit %g s)", t.What, t.Seconds, t.Limit)
}

// late reports whether the time exceeds the limit by more than the kit's own delays usually explain.
func (t Timed) late() bool { return t.Seconds > 1.1*t.Limit }

// timeLimit is the time that a rule allows for something.
type timeLimit struct {
	rule, what string
	limit      time.Duration
}

// tolerated returns the time beyond which an attempt is late even for a slow and busy machine.
func (l timeLimit) tolerated() time.Duration { return 2*l.limit + 2*time.Second }

// lap is one measurement.
type lap struct {
	took    time.Duration
	stalled time.Duration // the part in which this process did not get to run either
}

const (
	// A stopwatch looks at the clock once per stopwatchTick. What a gap has beyond longestGap is a stall.
	stopwatchTick = 10 * time.Millisecond
	longestGap    = 50 * time.Millisecond
)

// measure times f.
func measure(f func()) lap {
	began := time.Now()
	ended, stalls := make(chan struct{}), make(chan time.Duration, 1)
	go func() { stalls <- countStalls(began, ended) }()
	func() {
		defer close(ended) // also if f ends the case
		f()
	}()
	took := time.Since(began)
	return lap{took: took, stalled: min(<-stalls, took)}
}

// countStalls returns for how long this process has stalled between since and the closing of ended.
func countStalls(since time.Time, ended <-chan struct{}) (stalled time.Duration) {
	tick := time.NewTicker(stopwatchTick)
	defer tick.Stop()
	for running := true; running; {
		select {
		case <-tick.C:
		case <-ended:
			running = false
		}
		gap := time.Since(since)
		since = since.Add(gap)
		stalled += max(0, gap-longestGap)
	}
	return stalled
}

// inTime makes an attempt and records its time. It repeats an attempt that is late, and ends the case after
// wrongWindows of those. Only the case's own goroutine calls it.
func (t *trial) inTime(l timeLimit, attempt func() lap) {
	var times []time.Duration
	for range wrongWindows {
		one := attempt()
		t.observed(l, one.took)
		if one.took-one.stalled <= l.tolerated() {
			return
		}
		t.note("%s took %s", l.what, one.took.Round(time.Millisecond))
		times = append(times, one.took.Round(time.Millisecond))
	}
	t.giveUp(l.rule, "%s took %v in %d attempts, but the limit is %s", l.what, times, wrongWindows, l.limit)
}

// observed records a time for the report.
func (t *trial) observed(l timeLimit, took time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.times = keepWorst(t.times, Timed{Rule: l.rule, What: l.what, Seconds: took.Seconds(), Limit: l.limit.Seconds()})
}

// keepWorst adds one to times. Of two for the same thing, it keeps the one that has used more of its limit.
func keepWorst(times []Timed, one Timed) []Timed {
	at := slices.IndexFunc(times, func(t Timed) bool { return t.Rule == one.Rule && t.What == one.What })
	if at < 0 {
		return append(times, one)
	}
	if one.Seconds/one.Limit > times[at].Seconds/times[at].Limit {
		times[at] = one
	}
	return times
}

// stepDownLimit is the limit of rule T5.
func (cl *cluster) stepDownLimit() timeLimit {
	return timeLimit{"T5", "stepping down", 2 * cl.timing.ElectionTimeout}
}

// awaitStepDown measures how long it takes until none of nodes leads. They have just lost their quorum.
func (cl *cluster) awaitStepDown(what string, nodes ...*node) lap {
	return measure(func() {
		cl.eventually("T5", what, func() bool {
			return !slices.ContainsFunc(nodes, func(n *node) bool { return leads(n.leadership()) })
		})
	})
}
