package replicated

import (
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/monotonic"
	"github.com/quorate/quorate/consensus/sdk/watched"
)

// view is the state that a loop publishes. Reading it never waits for the loop or the disk.
type view struct {
	leadership    watched.Value[consensus.Leadership]
	members       atomic.Pointer[memberView]
	peers         atomic.Pointer[[]consensus.PeerStatus] // refreshed with each tick
	leaderChanges atomic.Uint64
	lastTurn      monotonic.Instant
}

type memberView struct {
	current consensus.Membership
	history history
}

// configuration returns the members for a snapshot at index.
func (v *view) configuration(index uint64) (configuration, error) {
	c := v.members.Load().history.at(index)
	if c.Index == 0 {
		return c, fmt.Errorf("%w: a leader's snapshot has replaced entry %d", consensus.ErrSnapshotStale, index)
	}
	return c, nil
}

func (v *view) term() uint64 {
	l, _ := v.leadership.Get()
	return l.Term
}

func (v *view) setLeadership(now consensus.Leadership, log *slog.Logger) {
	before, _ := v.leadership.Get()
	if now == before {
		return
	}
	if now.Leader != consensus.NoLeader && (now.Leader != before.Leader || now.Term != before.Term) {
		v.leaderChanges.Add(1)
		log.Info("new leader", "leader", now.Leader, "term", now.Term)
	}
	v.leadership.Set(now)
}

func (l *loop) publish(withPeers bool) {
	s := l.leadership()
	if !l.log.termIsDurable() { // a crash could take the new term back (rule T1)
		s.Term, s.Leader, s.ReadyIndex = l.view.term(), consensus.NoLeader, 0
		if s.Role == consensus.Leader || s.Role == consensus.LeaderReady {
			s.Role = consensus.Candidate
		}
	}
	l.view.setLeadership(s, l.logger)
	if withPeers {
		var peers []consensus.PeerStatus
		for _, m := range l.members.history.latest().Members {
			if m.ReplicaID != l.members.self {
				p := l.outbox.link.Peer(m.ReplicaID)
				if l.role.is == consensus.Leader {
					p.Match = l.algorithm.Match(m.ReplicaID)
				}
				peers = append(peers, p)
			}
		}
		l.view.peers.Store(&peers)
	}
	l.view.lastTurn.Store(time.Now())
}
