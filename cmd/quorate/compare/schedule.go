package compare

import (
	"slices"
	"time"
)

// What a round measures depends only on its number, and when a run ends only on the clock. Neither may depend on the
// differences so far: a run that stops when it likes what it sees finds more differences than there are.

const (
	// focusShare is the focused run's time for each backend, and for in-sync replicas.
	focusShare = 103 * time.Second
	// longRounds is the number of rounds with which a focused run begins, and which measure everything.
	longRounds = usefulRounds
	// isrTurn stands in an agenda for the turn of in-sync replicas.
	isrTurn = isrPrefix
)

// headlines are the measures that users choose by. The focused run takes only the steps that measure them.
var headlines = []string{"records_mb", "records_p50", "cpu_record", killTopic, freezeTopic, slowTopic, "commit_p50", killed.measure}

func (m Measure) isHeadline() bool { return slices.Contains(headlines, m.Key) }

func hasHeadline(question string) bool {
	return slices.ContainsFunc(Measures, func(m Measure) bool { return m.Topic == question && m.isHeadline() })
}

// canFocus reports whether the flags leave it to the run what to measure, and for how long.
func (c Config) canFocus() bool {
	return !c.All && !c.Full && c.Rounds == 0 && len(c.Only) == 0 && len(c.Skip) == 0
}

// agenda returns the optional steps that a round of the focused run takes. Stalled followers take long and have large
// effects, and in-sync replicas are far from any backend, so the later rounds go to the backends' close figures.
func agenda(round int) []string {
	if round < longRounds {
		return []string{isrTurn, freezeTopic, slowTopic, "commit_rate"}
	}
	if round%2 == 0 {
		return []string{isrTurn}
	}
	return nil
}

// wants reports whether the current round takes an optional step. A step is taken for all columns or for none, because
// it may affect the steps after it.
func (r *run) wants(key string) bool { return !r.cfg.Focused || slices.Contains(r.agenda, key) }

// mayEndAfter reports whether the clock may end the run after a number of rounds. Even on a slow machine, the quick run
// has something to report, and the focused run has intervals.
func (c Config) mayEndAfter(rounds int) bool {
	if c.Focused {
		return rounds >= minRounds
	}
	return c.limit() == 0 && rounds > 0
}

// continues reports whether the run takes another round, given the times of those so far.
func (c Config) continues(took []time.Duration) bool {
	if c.limit() > 0 {
		return len(took) < c.limit()
	}
	if !c.mayEndAfter(len(took)) {
		return true
	}
	if !c.Focused && len(took) == fullRounds {
		return false
	}
	var used time.Duration
	for _, d := range took {
		used += d
	}
	return used+slices.Min(took) <= c.quick()
}
