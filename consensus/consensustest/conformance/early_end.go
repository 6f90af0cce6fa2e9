package conformance

import "sync"

// The reasons why the rest of a run is skipped.
const (
	noLeader   = "no leader became ready in the cases before"
	afterCrash = "the plugin crashed in an earlier case"
	noStart    = notStarted + " in an earlier case"
)

// maxLeaderlessCases is the number of leaderless cases after which a run ends, since nothing else could pass.
const maxLeaderlessCases = 2

// earlyEnd decides when further cases would only bury the first failure.
type earlyEnd struct {
	mu         sync.Mutex
	leaderless int
	committed  bool
	crashed    bool
	unstarted  bool
}

func (e *earlyEnd) add(r Result) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if r.leaderless {
		e.leaderless++
	}
	e.committed, e.crashed = e.committed || r.committed, e.crashed || r.crashed
	e.unstarted = e.unstarted || r.didNotStart()
}

// reason returns why no more cases should start, or "".
func (e *earlyEnd) reason() string {
	e.mu.Lock()
	defer e.mu.Unlock()
	switch {
	case e.unstarted && !e.committed:
		return noStart
	case e.crashed:
		return afterCrash
	case e.leaderless >= maxLeaderlessCases && !e.committed:
		return noLeader
	default:
		return ""
	}
}
