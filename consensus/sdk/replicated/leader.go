package replicated

import (
	"fmt"
	"slices"

	"github.com/quorate/quorate/consensus"
)

// role is what the algorithm has declared for the current term.
type role struct {
	is     consensus.Role // Follower, Candidate or Leader
	leader uint64

	// Only a leader sets these.
	readyIndex    uint64
	successor     uint64
	handOverTicks int
}

func (l *loop) become(is consensus.Role, leader uint64) {
	if l.role.is == consensus.Leader {
		l.abandon(consensus.ErrLeadershipLost)
	}
	l.role = role{is: is, leader: leader}
}

func (l *loop) abandon(why error) {
	l.appended.abandon(why)
	l.reads.abandon(why)
}

func (l *loop) lead() {
	term := l.log.state.Term
	if term <= l.spentTerm {
		panic(fmt.Sprintf("rule T3: the algorithm leads in term %d, but has led or was started in term %d", term, l.spentTerm))
	}
	l.spentTerm = term
	l.become(consensus.Leader, l.members.self)
	l.role.readyIndex = l.log.add(typeEmpty, nil)
}

// ready returns nil if this replica is a leader that has committed an entry of its term (rule T4).
func (l *loop) ready() error {
	switch {
	case l.role.is != consensus.Leader:
		return consensus.ErrNotLeader
	case l.log.deliverable() < l.role.readyIndex:
		return consensus.ErrLeaderNotReady
	}
	return nil
}

// mayAppend returns nil if the host may add to the log.
func (l *loop) mayAppend() error {
	if l.role.successor != consensus.NoLeader {
		return fmt.Errorf("%w: to replica %d", consensus.ErrTransferPending, l.role.successor)
	}
	return l.ready()
}

func (l *loop) propose(p proposal) {
	err := l.mayAppend()
	if term := l.log.state.Term; err == nil && term != p.term {
		err = fmt.Errorf("%w: %d", consensus.ErrTermMismatch, term)
	}
	if err != nil {
		p.done(consensus.Result{Outcome: consensus.Rejected, Err: err})
		return
	}
	l.appended.add(l.log.add(typeProposal, p.data), p.done)
}

func (l *loop) readIndex(done func(position, error)) {
	if err := l.ready(); err != nil {
		done(position{}, err)
		return
	}
	l.reads.add(l.log.committed, done)
}

func (l *loop) changeMembers(expect uint64, change consensus.Change, done func(consensus.Membership, error)) {
	current := l.members.history.latest()
	next, invalid := current.changed(l.log.last()+1, change)
	switch err := l.mayAppend(); {
	case err != nil:
		done(consensus.Membership{}, err)
	case current.Index != l.members.settled.Index:
		done(consensus.Membership{}, consensus.ErrConfigPending)
	case current.Index != expect:
		done(consensus.Membership{}, fmt.Errorf("%w: the configuration index is %d, not %d", consensus.ErrStaleConfig, current.Index, expect))
	case invalid != nil:
		done(consensus.Membership{}, invalid)
	default:
		l.appended.add(l.log.add(typeConfiguration, next.encode()), func(r consensus.Result) { done(l.members.membership(), r.Err) })
	}
}

// handOver asks the algorithm to make a voter the leader.
func (l *loop) handOver(to uint64) error {
	switch under := l.role.successor; {
	case l.role.is != consensus.Leader:
		return consensus.ErrNotLeader
	case !slices.Contains(l.members.voters, to):
		return fmt.Errorf("%w: replica %d is not a voter", consensus.ErrInvalidArgument, to)
	case under != consensus.NoLeader && under != to:
		return fmt.Errorf("%w: to replica %d", consensus.ErrTransferPending, under)
	case under == consensus.NoLeader && to != l.members.self:
		l.role.successor, l.role.handOverTicks = to, l.electionTicks
	}
	return nil
}

func (r *role) tick() {
	r.handOverTicks--
	if r.handOverTicks <= 0 {
		r.successor = consensus.NoLeader
	}
}

// leadership returns what the host is told once the term is durable.
func (l *loop) leadership() consensus.Leadership {
	s := consensus.Leadership{Term: l.log.state.Term, Leader: l.role.leader, Role: l.role.is}
	switch {
	case l.members.removed():
		s.Role, s.Leader = consensus.Removed, consensus.NoLeader
	case l.ready() == nil:
		s.Role, s.ReadyIndex = consensus.LeaderReady, l.role.readyIndex
	case s.Role == consensus.Follower && l.members.settled.role(l.members.self) == consensus.LearnerMember:
		s.Role = consensus.Learner
	}
	return s
}
