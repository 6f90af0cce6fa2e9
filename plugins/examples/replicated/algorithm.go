package main

// This file is Raft, with the pre-vote, leadership transfer and single-member changes of Ongaro's dissertation. Change
// it, or replace it with another algorithm: main.go needs only message, capabilities and newAlgorithm.

import (
	"maps"
	"slices"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/replicated"
)

// capabilities lists what this algorithm offers. Remove what yours does not.
var capabilities = []consensus.Capability{
	consensus.CapPreVote, consensus.CapCheckQuorum, consensus.CapLearners, consensus.CapLeaderTransfer,
}

// window is how many messages with entries may wait for one follower's disk. Each has about 1 MiB at most.
const window = 8

type kind string

const (
	poll      kind = "poll"     // would you vote for me? It changes no term, so it cannot disturb a leader
	pledge    kind = "pledge"   // I would
	nominate  kind = "nominate" // vote for me
	vote      kind = "vote"
	replicate kind = "replicate" // entries or a heartbeat
	ack       kind = "ack"
	mismatch  kind = "mismatch"  // my log does not have the entry before yours
	takeOver  kind = "take over" // you are my successor
	outdated  kind = "outdated"  // there is a newer term
)

type message struct {
	Kind kind
	Term uint64
	// Index and LogTerm name a candidate's last entry, or the entry before those that are replicated. In an ack, Index
	// is how much of the leader's log is on disk. In a mismatch it is the entry after which to try again.
	Index   uint64 `json:",omitzero"`
	LogTerm uint64 `json:",omitzero"`
	Commit  uint64 `json:",omitzero"`
	Round   uint64 `json:",omitzero"`
	Attempt uint64 `json:",omitzero"`
}

type raft struct {
	*replicated.Replica[message]
	quiet   int // ticks since the leader was heard or a vote was given
	timeout int // the value of quiet at which to poll

	supporters map[uint64]bool // pledges while polling, votes while nominated; otherwise nil
	nominated  bool

	following following
	followers map[uint64]*follower // nil unless this replica leads
}

// following is a follower's view of the current leader.
type following struct {
	matched uint64 // the log is known to equal the leader's up to here
	round   uint64
	lastAck message
}

// follower is a leader's view of one peer.
type follower struct {
	next, match uint64
	inflight    []uint64 // the last index of each message that is not acknowledged
	attempt     uint64   // counts the mismatches, so that those of earlier messages can be ignored
	silent      int      // ticks since its last ack

	round, sentRound, sentCommit uint64
}

func newAlgorithm(r *replicated.Replica[message]) replicated.Algorithm[message] {
	a := &raft{Replica: r}
	a.follow(consensus.NoLeader)
	// A sole voter has nothing to wait for, and producers are waiting for the preferred leader of a new group.
	if voters := r.Members.Voters(); slices.Index(voters, r.ID) == 0 && (len(voters) == 1 || r.Term() == 1) {
		a.timeout = 0
		a.poll()
	}
	return a
}

func (a *raft) send(to uint64, m message, entries ...replicated.Entry) {
	m.Term = a.Term()
	a.Send(to, m, entries...)
}

// Receive handles a message from a peer.
func (a *raft) Receive(from uint64, m message, entries []replicated.Entry) {
	if m.Term < a.Term() {
		a.send(from, message{Kind: outdated})
		return
	}
	if m.Term > a.Term() {
		a.enter(m.Term, consensus.NoLeader)
	}
	switch m.Kind {
	case poll:
		if leaderIsAlive := a.Leader() != consensus.NoLeader && a.quiet < a.ElectionTicks; !leaderIsAlive && a.isUpToDate(m) {
			a.send(from, message{Kind: pledge})
		}
	case nominate:
		if (a.Vote() == consensus.NoLeader || a.Vote() == from) && a.isUpToDate(m) {
			a.SetTerm(a.Term(), from)
			a.follow(a.Leader())
			a.send(from, message{Kind: vote})
		}
	case pledge, vote:
		if a.supporters != nil && a.nominated == (m.Kind == vote) {
			a.supportedBy(from)
		}
	case takeOver:
		if a.Members.MayLead() {
			a.nominate()
		}
	case replicate:
		a.accept(from, m, entries)
	case ack, mismatch:
		if f := a.followers[from]; f != nil {
			f.answered(m)
		}
	}
}

// Tick lets a heartbeat interval pass.
func (a *raft) Tick() {
	if a.followers != nil {
		a.checkQuorum()
		return
	}
	a.quiet++
	if a.quiet >= a.timeout {
		a.poll()
	}
}

// Gone replaces a dead leader early. The voters take turns, so that they do not split the vote.
func (a *raft) Gone(peer uint64) {
	if peer == a.Leader() {
		a.follow(consensus.NoLeader)
		a.timeout = 1 + 2*slices.Index(slices.DeleteFunc(slices.Clone(a.Members.Voters()), func(id uint64) bool { return id == peer }), a.ID)
	}
}

// Advance sends what the last events have made due.
func (a *raft) Advance() {
	if a.followers != nil {
		a.advanceLeader()
	} else if a.Leader() != consensus.NoLeader {
		a.acknowledge()
	}
}

// Match returns how much of the log a replica is known to have on disk.
func (a *raft) Match(id uint64) uint64 {
	if id == a.ID {
		return a.Log.Durable()
	}
	if f := a.followers[id]; f != nil {
		return f.match
	}
	return 0
}

// Elections.

// enter moves to a newer term.
func (a *raft) enter(term, vote uint64) {
	a.SetTerm(term, vote)
	a.following = following{}
	a.follow(consensus.NoLeader)
}

// follow ends any campaign or leadership, and restarts the election timer.
func (a *raft) follow(leader uint64) {
	a.Follow(leader)
	a.supporters, a.followers = nil, nil
	a.quiet, a.timeout = 0, a.ElectionTicks+a.Rand.IntN(a.ElectionTicks)
}

// isUpToDate reports whether a candidate's log has everything that this replica may have helped to commit.
func (a *raft) isUpToDate(candidate message) bool {
	index, term := a.Log.Last()
	return candidate.LogTerm > term || candidate.LogTerm == term && candidate.Index >= index
}

// poll is repeated with every tick until it succeeds or a leader appears.
func (a *raft) poll() {
	if a.Members.MayLead() {
		a.canvass(poll)
	} else {
		a.follow(consensus.NoLeader)
	}
}

func (a *raft) nominate() {
	a.enter(a.Term()+1, a.ID)
	a.canvass(nominate)
}

func (a *raft) canvass(request kind) {
	a.Campaign()
	a.supporters, a.nominated = map[uint64]bool{}, request == nominate
	index, term := a.Log.Last()
	for _, id := range a.Members.Voters() {
		if id != a.ID {
			a.send(id, message{Kind: request, Index: index, LogTerm: term})
		}
	}
	a.supportedBy(a.ID)
}

func (a *raft) supportedBy(id uint64) {
	a.supporters[id] = true
	switch {
	case !a.Members.Majority(func(voter uint64) bool { return a.supporters[voter] }):
	case a.nominated:
		a.Lead()
		a.supporters, a.followers, a.quiet = nil, map[uint64]*follower{}, 0
	default:
		a.nominate()
	}
}

// checkQuorum makes a leader step down that no longer hears from a majority (rule T5).
func (a *raft) checkQuorum() {
	for _, f := range a.followers {
		f.silent++
	}
	answers := func(id uint64) bool { f := a.followers[id]; return f == nil || f.silent <= a.ElectionTicks*3/2 }
	if !a.Members.Majority(answers) {
		a.follow(consensus.NoLeader)
	}
}

// Following.

func (a *raft) accept(leader uint64, m message, entries []replicated.Entry) {
	a.follow(leader)
	a.following.round = max(a.following.round, m.Round)
	// Committed entries equal the leader's, even if they have been compacted.
	if term, found := a.Log.Term(m.Index); m.Index > a.Log.Committed() && term != m.LogTerm {
		retry := a.Log.Committed()
		if !found {
			retry, _ = a.Log.Last()
		}
		a.send(leader, message{Kind: mismatch, Index: retry, Attempt: m.Attempt})
		return
	}
	a.Log.Append(entries)
	a.following.matched = max(a.following.matched, m.Index+uint64(len(entries)))
	a.Log.Commit(min(m.Commit, a.following.matched))
}

// acknowledge answers a round at once, so that a slow disk does not look like a dead follower (rule T7), but answers
// for entries only when they are on disk (rule S1).
func (a *raft) acknowledge() {
	f := &a.following
	m := message{Kind: ack, Round: f.round, Index: min(max(f.matched, a.Log.Committed()), a.Log.Durable())}
	if m != f.lastAck {
		f.lastAck = m
		a.send(a.Leader(), m)
	}
}

// Leading.

func (a *raft) advanceLeader() {
	// Only an entry of this term is committed by counting. Earlier ones could still be replaced, and follow with it.
	stored := a.Members.Reached(a.Match)
	if term, _ := a.Log.Term(stored); term == a.Term() {
		a.Log.Commit(stored)
	}
	a.Confirm(a.Members.Reached(a.answeredRound))

	last, _ := a.Log.Last()
	maps.DeleteFunc(a.followers, func(id uint64, _ *follower) bool { return !slices.Contains(a.Members.Peers(), id) })
	for _, id := range a.Members.Peers() {
		if a.followers[id] == nil {
			a.followers[id] = &follower{next: last}
		}
		a.replicate(id, a.followers[id])
	}
	if to := a.Successor(); to != consensus.NoLeader && a.Match(to) == last {
		a.send(to, message{Kind: takeOver})
	}
	if !a.Members.MayLead() {
		a.follow(consensus.NoLeader)
	}
}

func (a *raft) answeredRound(id uint64) uint64 {
	if id == a.ID {
		return a.Round()
	}
	if f := a.followers[id]; f != nil {
		return f.round
	}
	return 0
}

// replicate sends a follower the entries that fit its window, or else news of the round and the commit index.
func (a *raft) replicate(id uint64, f *follower) {
	for {
		m := message{Kind: replicate, Commit: a.Log.Committed(), Round: a.Round(), Attempt: f.attempt}
		var entries []replicated.Entry
		if term, found := a.Log.Term(f.next - 1); found {
			m.Index, m.LogTerm = f.next-1, term
			if len(f.inflight) < window {
				entries = a.Log.Entries(f.next)
			}
		} else if f.silent < a.ElectionTicks {
			a.SendSnapshot(id) // meanwhile the heartbeats name index 0, which every log has
		}
		if len(entries) == 0 && m.Round == f.sentRound && (m.Commit == f.sentCommit || len(f.inflight) == window) {
			return
		}
		a.send(id, m, entries...)
		f.sentRound, f.sentCommit = m.Round, m.Commit
		if len(entries) > 0 {
			f.next += uint64(len(entries))
			f.inflight = append(f.inflight, f.next-1)
		}
	}
}

// answered handles an ack or a mismatch. Lost entries need no timer, because the next heartbeat does not match either.
func (f *follower) answered(m message) {
	if m.Kind == ack {
		f.silent, f.round, f.match = 0, max(f.round, m.Round), max(f.match, m.Index)
		f.inflight = slices.DeleteFunc(f.inflight, func(last uint64) bool { return last <= f.match })
	} else if m.Attempt == f.attempt {
		f.attempt, f.next, f.inflight = f.attempt+1, m.Index+1, nil
	}
	f.next = max(f.next, f.match+1)
}
