package etcdraft

import (
	"cmp"
	"slices"
	"sync/atomic"
	"time"

	"go.etcd.io/raft/v3/tracker"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/monotonic"
	"github.com/quorate/quorate/consensus/sdk/watched"
)

// view is the state that a loop publishes. Only the loop writes it, and reading it never
// waits for the loop or the disk.
type view struct {
	leadership watched.Value[consensus.Leadership]
	lastTurn   monotonic.Instant

	leaderChanges atomic.Uint64
	leadersGone   atomic.Uint64 // leaders whose process was detected as dead

	// Refreshed once per heartbeat interval.
	peers    atomic.Pointer[[]consensus.PeerStatus]
	logBytes atomic.Int64
}

// Leadership implements consensus.Group.
func (g *group) Leadership() (consensus.Leadership, <-chan struct{}) { return g.view.leadership.Get() }

// LoopAge implements consensus.Group.
func (g *group) LoopAge() (loop, sync time.Duration) {
	return g.view.lastTurn.Age(), g.store.log.SyncAge()
}

// Status implements consensus.Group. The peer status is at most two heartbeat intervals
// old.
func (g *group) Status() consensus.Status {
	leadership, _ := g.view.leadership.Get()
	commit, _ := g.stored.Delivered()
	info := g.store.info() // last, so that the log includes what is committed
	s := consensus.Status{
		Leadership: leadership,
		FirstIndex: info.First, LastIndex: info.Last, CommitIndex: commit, SnapshotIndex: info.Mark.Index,
		LogBytes:  uint64(max(info.Bytes, 0)),
		Committed: g.outcomes.Committed.Load(), Rejected: g.outcomes.Rejected.Load(), UnknownTotal: g.outcomes.Unknown.Load(),
		LeaderChanges: g.view.leaderChanges.Load(),
	}
	if peers := g.view.peers.Load(); peers != nil {
		s.Peers = slices.Clone(*peers)
	}
	return s
}

func (n *node) peerStatus() []consensus.PeerStatus {
	status := n.Status()
	var peers []consensus.PeerStatus
	for _, m := range n.history.current().Members {
		if m.ReplicaID == n.self {
			continue
		}
		s := n.link.peers.Peer(m.ReplicaID)
		if pr, ok := status.Progress[m.ReplicaID]; ok {
			addProgress(&s, pr)
		}
		peers = append(peers, s)
	}
	slices.SortFunc(peers, func(a, b consensus.PeerStatus) int { return cmp.Compare(a.ReplicaID, b.ReplicaID) })
	return peers
}

func addProgress(s *consensus.PeerStatus, p tracker.Progress) {
	s.Match, s.Next, s.State = p.Match, p.Next, p.State.String()
	if p.Inflights != nil {
		s.InflightMessages = uint32(p.Inflights.Count())
	}
}
