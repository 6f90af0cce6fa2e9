package compare

import (
	"slices"
	"time"
)

// What a round measures depends only on its number, and when a run ends only on the clock. Neither may depend on the
// differences so far: a run that stops when it likes what it sees finds more differences than there are.

const (
	// longRounds is the number of rounds with which a focused run begins, and which measure everything.
	longRounds = usefulRounds
	// isrTurn stands in an agenda for the turn of in-sync replicas.
	isrTurn = isrPrefix
)

// headlines are the measures that users choose by. The focused run takes only the steps that measure them.
var headlines = []string{"records_mb", "records_p50", "records_p99", "cpu_record", killTopic, freezeTopic, slowTopic, "commit_p50", killed.measure}

func (m Measure) isHeadline() bool { return slices.Contains(headlines, m.Key) }

func hasHeadline(question string) bool {
	return slices.ContainsFunc(Measures, func(m Measure) bool { return m.Topic == question && m.isHeadline() })
}

// canFocus reports whether the flags leave it to the run what to measure.
func (c Config) canFocus() bool { return !c.All && !c.Full && len(c.Only) == 0 && c.Connection == nil }

// focusShare returns the focused run's time for each backend, and for in-sync replicas. A question that is skipped takes
// its time with it, so that the others get no more rounds.
func (c Config) focusShare() (share time.Duration) {
	for question, part := range map[string]time.Duration{records: 79 * time.Second, commits: 10 * time.Second, outages: 14 * time.Second} {
		if c.asks(question) {
			share += part
		}
	}
	return share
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
	if c.limit() > 0 {
		return false
	}
	if c.Focused {
		return rounds >= minRounds
	}
	return rounds > 0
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
