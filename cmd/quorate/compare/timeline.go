package compare

import (
	"slices"
	"sync"
	"time"
)

// stall is the time without a commit from which a group counts as unavailable.
const stall = 5 * pace

// timeline records when a group committed and when it elected leaders. It is safe for concurrent use.
type timeline struct {
	mu      sync.Mutex
	commits []commit // in the order of their answers
	elected map[uint64]time.Time
}

// commit is a proposal that was reported as committed.
type commit struct {
	sent, answered time.Time
	index          uint64
}

func (t *timeline) committed(sent time.Time, index uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.commits = append(t.commits, commit{sent, time.Now(), index})
}

// leads records that a replica was seen to lead in a term.
func (t *timeline) leads(term uint64, at time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.elected == nil {
		t.elected = map[uint64]time.Time{}
	}
	if _, known := t.elected[term]; !known {
		t.elected[term] = at
	}
}

// firstSince returns the index of the first committed proposal that was sent after a moment, or 0.
func (t *timeline) firstSince(moment time.Time) uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	if at := slices.IndexFunc(t.commits, func(c commit) bool { return c.sent.After(moment) }); at >= 0 {
		return t.commits[at].index
	}
	return 0
}

// availability is how a group fared during a failure.
type availability struct {
	longest time.Duration // without a commit
	// stuck reports that nothing was committed in the second half of the failure. A shorter silence at its end may be
	// one of many that a group with changing leaders recovers from.
	stuck   bool
	share   float64 // of the time that lies outside stalls
	leaders int     // terms that began
}

// between judges a failure. Proposals that were sent before it began do not count, because they may have passed the cut.
func (t *timeline) between(began, ended time.Time) (a availability) {
	t.mu.Lock()
	defer t.mu.Unlock()
	last, stalled := began, time.Duration(0)
	wait := func(until time.Time) {
		gap := until.Sub(last)
		a.longest, last = max(a.longest, gap), until
		if gap > stall {
			stalled += gap
		}
	}
	for _, c := range t.commits {
		if c.sent.After(began) && c.answered.Before(ended) {
			wait(c.answered)
		}
	}
	a.stuck = ended.Sub(last) > ended.Sub(began)/2
	wait(ended)
	a.share = 1 - float64(stalled)/float64(ended.Sub(began))
	for _, at := range t.elected {
		if at.After(began) && at.Before(ended) {
			a.leaders++
		}
	}
	return a
}
