package replicated

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"math/rand/v2"

	"github.com/quorate/quorate/consensus"
)

// Replica is an algorithm's access to its group. Use it only within the algorithm's methods and Config.New.
type Replica[M any] struct {
	ID      uint64
	Group   consensus.GroupID
	Log     *Log
	Members *Members
	// ElectionTicks is the election timeout that the host asks for, in calls of Tick.
	ElectionTicks int
	// Options holds the backend's settings, which Config.Options has accepted. Read them with options.Set.Read.
	Options json.RawMessage
	Logger  *slog.Logger
	// Rand is the algorithm's source of randomness. A simulation seeds it, so that a run can be repeated.
	Rand *rand.Rand

	loop *loop
}

// Term returns the current term. A new group starts in term 1, which has no leader; a joining replica starts in 0.
func (r *Replica[M]) Term() uint64 { return r.Log.state.Term }

// Vote returns the value that was stored with the term.
func (r *Replica[M]) Vote() uint64 { return r.Log.state.Vote }

// SetTerm stores the term and one number of the algorithm's choice, such as the replica that it voted for. In a new
// term the replica is a follower without a leader.
func (r *Replica[M]) SetTerm(term, vote uint64) {
	if term < r.Term() {
		panic(fmt.Sprintf("rule T1: the algorithm went from term %d back to %d", r.Term(), term))
	}
	if term > r.Term() {
		r.Follow(consensus.NoLeader)
	}
	r.Log.setTerm(term, vote)
}

// Leader returns the leader of the current term, which may be this replica, or consensus.NoLeader.
func (r *Replica[M]) Leader() uint64 { return r.loop.role.leader }

// Follow makes this replica a follower of leader, which may be consensus.NoLeader. If it was the leader, its open
// proposals get the outcome Unknown.
func (r *Replica[M]) Follow(leader uint64) { r.loop.become(consensus.Follower, leader) }

// Campaign reports that this replica has no leader and is trying to become one.
func (r *Replica[M]) Campaign() { r.loop.become(consensus.Candidate, consensus.NoLeader) }

// Lead makes this replica the leader of the current term, and appends an empty entry. Once that is committed, the
// host's proposals are appended to the log. The log must contain every committed entry. A replica cannot lead a term
// twice, nor the term that it was started in (rule T3).
func (r *Replica[M]) Lead() { r.loop.lead() }

// Round returns a number that grows with every tick, and whenever the host waits for a read. A leader sends each new
// round to its followers, and passes what a majority has answered to Confirm.
func (r *Replica[M]) Round() uint64 { return r.loop.reads.round }

// Confirm reports that a majority still followed this leader after round had begun. It answers the reads that waited
// for that round (rule R1). The round must not exceed Round.
func (r *Replica[M]) Confirm(round uint64) {
	if round > r.Round() {
		panic(fmt.Sprintf("rule R1: the newest round is %d, and the algorithm confirms round %d", r.Round(), round))
	}
	r.loop.reads.confirm(round, r.Term())
}

// Successor returns the voter that this leader is asked to hand over to, or consensus.NoLeader. Meanwhile no proposals
// are appended. The request ends after an election timeout.
func (r *Replica[M]) Successor() uint64 { return r.loop.role.successor }

// Send queues a message, with entries from Log.Entries if any. It is dropped if the peer is unreachable or far behind.
func (r *Replica[M]) Send(to uint64, m M, entries ...Entry) {
	body, err := json.Marshal(m)
	if err != nil {
		panic(fmt.Sprintf("the algorithm's message cannot be encoded as JSON: %v", err))
	}
	r.loop.outbox.send(to, &message{body: body, entries: entries, log: r.Log}, r.Log.termIsDurable())
}

// SendSnapshot starts sending the newest snapshot to a peer that needs compacted entries, unless one is on its way. The
// peer installs it if it is in the same term and does not lead yet. Its Log.Committed then jumps.
func (r *Replica[M]) SendSnapshot(to uint64) { r.loop.sendSnapshot(to, r.Term()) }
