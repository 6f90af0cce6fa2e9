package commithealth

import (
	"sync"
	"time"

	"github.com/quorate/quorate/consensus"
)

const (
	// ProveAfter is how long a leader may go without a proposal before it makes an empty one. A term that commits nothing
	// would otherwise look like an idle one.
	ProveAfter = 2 * time.Second
	// patience is how long a log may commit nothing while a proposal waits, or while it keeps electing leaders.
	patience = 5 * time.Second
	// maxElections is how many terms in a row may begin without a commit. A failover can take a few.
	maxElections = 3
	// calm is how long a term without work, or a lack of leaders, must last to outdate earlier failures. It exceeds
	// ProveAfter and patience together, so a failure is not forgotten before the next leader has noticed it.
	calm = 10 * time.Second
)

// Sample is what a node knows of a log at one instant.
type Sample struct {
	// Applied is the position of the last proposal or term that the node has applied.
	Applied consensus.Gate
	// Lead is the leadership that its backend shows.
	Lead consensus.Leadership
	// Proposing reports that the node has made a proposal in this term that is not committed.
	Proposing bool
	// Outdated reports that the log has probably continued without the node, which therefore cannot blame its leaders.
	Outdated bool
}

// Tracker derives a log's State from samples. The zero value is ready, and safe for concurrent use.
type Tracker struct {
	mu        sync.Mutex
	proposal  consensus.Gate // the last one that was applied
	term      uint64         // the newest that has had a leader
	elections int            // since that proposal
	electing  time.Time      // since the first of them
	failing   bool

	waiting, idle, leaderless Spell
}

// Spell measures for how long a condition has held without a break. The zero value is one that does not hold.
type Spell struct{ began time.Time }

// Update returns for how long the condition has held.
func (s *Spell) Update(holds bool, now time.Time) time.Duration {
	if !holds {
		s.began = time.Time{}
		return 0
	}
	if s.began.IsZero() {
		s.began = now
	}
	return now.Sub(s.began)
}

// Observe returns the state after a sample. Call it about once a second, and when the leadership changes. It calls take
// under a lock, which keeps the samples of concurrent callers in order.
func (t *Tracker) Observe(take func() Sample) State {
	t.mu.Lock()
	defer t.mu.Unlock()
	s, now := take(), time.Now()
	hasLeader := s.Lead.Leader != consensus.NoLeader
	led := hasLeader && s.Applied.Term >= s.Lead.Term
	leads := s.Lead.Role == consensus.Leader || s.Lead.Role == consensus.LeaderReady
	waits := leads && (s.Proposing || !led)

	term := s.Applied.Term
	if hasLeader {
		term = max(term, s.Lead.Term)
	}
	if term > t.term {
		t.noteElection(term, now)
	}
	if s.Applied.Sequence > 0 && s.Applied != t.proposal {
		t.proposal, t.waiting = s.Applied, Spell{}
		t.forgive()
	}
	waited := t.waiting.Update(waits, now)
	idled := t.idle.Update(led && !waits, now)
	unled := t.leaderless.Update(!hasLeader, now)
	switch {
	case waited >= patience:
		t.failing = true
	case idled >= calm, unled >= calm:
		t.forgive()
	}

	switch {
	case s.Outdated:
		return NoLeader
	case t.failing:
		return NoCommits
	case led:
		return Committing
	default:
		return NoLeader
	}
}

func (t *Tracker) noteElection(term uint64, now time.Time) {
	if t.elections == 0 {
		t.electing = now
	}
	t.term = term
	t.elections++
	t.idle, t.leaderless = Spell{}, Spell{}
	if t.elections > maxElections && now.Sub(t.electing) >= patience {
		t.failing = true
	}
}

func (t *Tracker) forgive() { t.elections, t.failing = 0, false }
