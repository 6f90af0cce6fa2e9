package wal

import (
	"sync"
	"time"
)

// Progress returns the number of rounds so far, and the age of the oldest unfinished step that acknowledgements wait
// for: the sync of a large append, a round, the callbacks after it, or the checkpoint of a full ring.
// It never waits for the disk.
func (c *Committer) Progress() (rounds uint64, oldest time.Duration) {
	p := &c.progress
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, began := range p.began {
		if !began.IsZero() {
			oldest = max(oldest, time.Since(began))
		}
	}
	for _, began := range p.segments {
		oldest = max(oldest, time.Since(began))
	}
	return p.rounds, oldest
}

type step int

const (
	committing step = iota
	notifying
	awaitingRoom
	steps
)

// progress has its own lock, so that it can be read while the committer is stuck.
type progress struct {
	mu       sync.Mutex
	began    [steps]time.Time           // zero: not under way
	segments map[*Participant]time.Time // when each sync of a segment began
	rounds   uint64
}

// markSegmentSync records that a segment of l is being synced, until ended is called.
func (p *progress) markSegmentSync(l *Participant) (ended func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.segments == nil {
		p.segments = map[*Participant]time.Time{}
	}
	p.segments[l] = time.Now()
	return func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		delete(p.segments, l)
	}
}

// mark records whether a step is under way. A step that is already under way keeps its age.
func (p *progress) mark(s step, underWay bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case !underWay:
		p.began[s] = time.Time{}
	case p.began[s].IsZero():
		p.began[s] = time.Now()
		if s == committing {
			p.rounds++
		}
	}
}
