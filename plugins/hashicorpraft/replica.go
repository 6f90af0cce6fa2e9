package hashicorpraft

import (
	"errors"
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/consensus"
)

// maxMessageBytes limits the entries in one message, unless there is only one.
const maxMessageBytes = 4 << 20

// replica is the transport's view of its group.
type replica interface {
	// replicatesTo reports whether this replica leads in term and peer is a member. The channel is
	// closed when the leadership changes.
	replicatesTo(peer raft.ServerID, term uint64) (bool, <-chan struct{})
	// fill completes req with the entries after req.PrevLogEntry, up to last and within the limits of a
	// message, and with the newest commit index. It fails if this replica no longer leads in req.Term.
	fill(req *raft.AppendEntriesRequest, last uint64) error
	// awaitDurable waits until the entries of req are durable here; see syncer.
	awaitDurable(req *raft.AppendEntriesRequest) error
	// committed returns the commit index and a channel that is closed when it changes.
	committed() (uint64, <-chan struct{})
	// lastIndex returns the end of a leader's log.
	lastIndex() uint64
	snapshotIndex() uint64
	forTopics() bool
}

var _ replica = (*group)(nil)

// library returns the library's instance, or nil. Unlike g.raft, it may be used while the library starts.
func (g *group) library() *raft.Raft {
	if g.transport == nil { // the first configuration is being written
		return nil
	}
	return g.transport.inbox.raft.Load()
}

// leads reports whether the library leads in term at this moment; Leadership may lag behind it.
func (g *group) leads(term uint64) bool {
	r := g.library()
	return r != nil && r.State() == raft.Leader && r.CurrentTerm() == term
}

// leadsVoters reports whether this replica leads and needs a follower's acknowledgement to commit.
func (g *group) leadsVoters() bool {
	r := g.library()
	return r != nil && r.State() == raft.Leader && len(g.store.configuration().voters()) > 1
}

func (g *group) replicatesTo(peer raft.ServerID, term uint64) (bool, <-chan struct{}) {
	_, changed := g.Leadership()
	_, member := serverOf(g.store.configuration().Configuration, replicaID(peer))
	return member && g.leads(term) && !g.leadership.closed.Load(), changed
}

func (g *group) fill(req *raft.AppendEntriesRequest, last uint64) error {
	commit, _ := g.commit.Get()
	req.Entries, req.LeaderCommitIndex = nil, max(req.LeaderCommitIndex, commit)
	if from := req.PrevLogEntry + 1; from <= last {
		logs, err := g.store.logs(from, min(last, req.PrevLogEntry+uint64(g.b.options.MaxAppendEntries)), maxMessageBytes)
		switch {
		case errors.Is(err, raft.ErrLogNotFound):
			return err
		case err != nil:
			return g.store.fail(fmt.Errorf("%w: %w", consensus.ErrStorageFailed, err))
		}
		req.Entries = make([]*raft.Log, len(logs))
		for i := range logs {
			req.Entries[i] = &logs[i]
		}
	}
	if !g.leads(req.Term) { // checked last: the entries or the commit index could be a later leader's
		return raft.ErrLeadershipLost
	}
	clampCommit(req)
	return nil
}

func (g *group) awaitDurable(req *raft.AppendEntriesRequest) error {
	if len(req.Entries) == 0 {
		return nil
	}
	return g.store.awaitDurable(successor(req).PrevLogEntry)
}

func (g *group) committed() (uint64, <-chan struct{}) { return g.commit.Get() }

func (g *group) lastIndex() uint64 {
	if r := g.library(); r != nil {
		return r.LastIndex()
	}
	return 0
}

func (g *group) snapshotIndex() uint64 { return g.store.snapshotIndex() }

// clampCommit limits req's commit index to its last entry, as Raft requires. The library's
// follower uses the end of its own log as the limit instead, so a returning follower could
// commit entries that the cluster has overwritten.
func clampCommit(req *raft.AppendEntriesRequest) {
	req.LeaderCommitIndex = min(req.LeaderCommitIndex, successor(req).PrevLogEntry)
}

// successor returns an empty request that continues where req ends.
func successor(req *raft.AppendEntriesRequest) raft.AppendEntriesRequest {
	next := *req
	next.Entries = nil
	if n := len(req.Entries); n > 0 {
		next.PrevLogEntry, next.PrevLogTerm = req.Entries[n-1].Index, req.Entries[n-1].Term
	}
	return next
}

// isHeartbeat reports whether req comes from the library's goroutine for heartbeats.
func isHeartbeat(req *raft.AppendEntriesRequest) bool {
	return req.PrevLogEntry == 0 && len(req.Entries) == 0
}
