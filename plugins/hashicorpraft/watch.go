package hashicorpraft

import (
	"time"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/monotonic"
	"github.com/quorate/quorate/consensus/sdk/watched"
)

// leaderWatch follows the library's role, term and applied index, and publishes them.
type leaderWatch struct {
	raft       *raft.Raft
	store      *store
	leadership *leadership
	timing     consensus.Timing
	stop       <-chan struct{}

	replica  uint64
	commit   *watched.Value[uint64] // raised only through advance
	advance  func(index, bytes uint64)
	observed chan raft.Observation // wakes watch
	lastPoll monotonic.Instant
}

// idleInterval returns how often a settled group is polled and probed. It is limited because the host takes a loop
// age of a few seconds for a hang, whatever the heartbeat.
func idleInterval(heartbeat time.Duration) time.Duration {
	return min(max(4*heartbeat, 10*time.Millisecond), 500*time.Millisecond)
}

// prime subscribes to the library's notifications and publishes its first state. Call it before watch.
func (w *leaderWatch) prime() {
	w.raft.RegisterObserver(raft.NewObserver(w.observed, false, func(o *raft.Observation) bool {
		switch o.Data.(type) {
		case raft.RaftState, raft.LeaderObservation:
			return true
		}
		return false
	}))
	w.lastPoll.Store(time.Now())
	w.poll()
}

// watch polls the library's state (rule T6). Notifications only trigger a poll, because
// they can be lost or arrive before the state changes.
func (w *leaderWatch) watch() {
	timing := w.timing
	often := max(timing.Heartbeat/5, time.Millisecond)
	timer := time.NewTimer(often)
	defer timer.Stop()
	notified := time.Now()
	for {
		select {
		case <-w.observed:
			notified = time.Now()
		case <-timer.C:
		case <-w.stop:
			return
		}
		w.lastPoll.Store(time.Now())
		role := w.poll()
		switch commit, _ := w.commit.Get(); {
		case role == consensus.Leader:
			timer.Reset(time.Millisecond) // it will be ready any moment
		case time.Since(notified) < timing.ElectionTimeout || commit < w.raft.LastIndex():
			timer.Reset(often) // the state machine does not report the commit of a leader's first entry
		default:
			timer.Reset(max(idleInterval(timing.Heartbeat), often))
		}
	}
}

// poll publishes the library's state, and returns the role.
func (w *leaderWatch) poll() consensus.Role {
	l := w.state()
	applied := w.raft.AppliedIndex() // unlike CommitIndex, safe to compact: the library has read up to here
	if l.Role == consensus.Leader {
		l.Role, l.ReadyIndex = w.readiness(l.Term, applied)
	}
	w.advance(applied, 0)
	return w.leadership.publish(l)
}

// state returns a consistent term, role and leader. Terms only grow, so reading the same
// term before and after proves that it did not change. The library clears the leader
// before it changes the term.
func (w *leaderWatch) state() consensus.Leadership {
	for {
		l := consensus.Leadership{Term: w.raft.CurrentTerm()}
		role := w.raft.State()
		_, leader := w.raft.LeaderWithID()
		if w.raft.CurrentTerm() != l.Term {
			continue
		}
		l.Leader = replicaID(leader)
		switch role {
		case raft.Leader:
			l.Role, l.Leader = consensus.Leader, w.replica
		case raft.Candidate:
			l.Role, l.Leader = consensus.Candidate, consensus.NoLeader
		default:
			l.Role = w.passiveRole()
			if l.Leader == w.replica {
				l.Leader = consensus.NoLeader // it is stepping down
			}
		}
		return l
	}
}

// passiveRole returns this replica's role when it is neither leader nor candidate. It uses
// the latest configuration, because a removed replica never learns that its removal was
// committed; if it was not, the next leader restores the role. A replica that was never a
// member waits to be added, even if its log starts with a snapshot.
func (w *leaderWatch) passiveRole() consensus.Role {
	was := w.store.wasMember(w.replica)
	switch server, known := serverOf(w.store.configuration().Configuration, w.replica); {
	case !known && was:
		return consensus.Removed
	case !known:
		return consensus.Follower
	case server.Suffrage != raft.Voter:
		return consensus.Learner
	default:
		return consensus.Follower
	}
}

// readiness reports whether a leader has committed an entry of its term, and returns the index of
// the first one. The library's Barrier would prove the same with one more entry.
func (w *leaderWatch) readiness(term, applied uint64) (consensus.Role, uint64) {
	known, _ := w.leadership.get()
	if known.Term == term && known.Role == consensus.LeaderReady {
		return consensus.LeaderReady, known.ReadyIndex
	}
	first := uint64(0)
	for index := applied; index > 0; index-- {
		var l raft.Log
		if w.store.GetLog(index, &l) != nil || l.Term != term {
			break
		}
		first = index
	}
	if first == 0 {
		return consensus.Leader, 0
	}
	return consensus.LeaderReady, first
}
