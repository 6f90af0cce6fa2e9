package membership

import (
	"fmt"
	"slices"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/humanize"
)

// Standing is what a node knows about its own place in the metadata log. Only the node itself can tell whether it is
// joining: to all others, a joining replica looks like a demoted one.
type Standing struct {
	Self consensus.Member
	Role Role
	// Settled reports that the node has a replica with its final role. An operator may have demoted it since.
	Settled bool
	// Observer reports that the node started without a replica. Members and Vacancy count only for such a node.
	Observer bool
	Members  []consensus.Member
	Vacancy  bool // see HasVacancy
}

// MissingVote returns why the cluster still lacks this node's vote, or "" if it needs no further vote from it.
// Both /readyz?caught-up and cluster health go by it, because taking away the next node could cost the majority.
//
// No remedy needs another node to stop, so a rollout that waits here cannot block its own remedy.
func (s Standing) MissingVote() string {
	node := s.Self.BrokerID
	_, member := find(s.Members, s.Self.ReplicaID)
	observes := s.Observer && !member
	lostVoter := slices.ContainsFunc(s.Members, func(m consensus.Member) bool {
		return m.BrokerID == node && m.Role == consensus.Voter
	})
	switch {
	case s.Settled:
		return ""
	case observes && lostVoter:
		return humanize.DescribeLostVoter(node)
	case s.Role == Observer:
		return ""
	case !observes:
		return fmt.Sprintf("node %d is joining the metadata log, and does not vote yet; if that lasts, see its log", node)
	case s.Vacancy && countVoters(s.Members) == 2: // one voter never had a margin, and three have one
		return fmt.Sprintf("node %d is due to become the third voter, and is still an observer; "+
			"if that lasts, see the leader's log, or set the node's consensus/role to observer", node)
	}
	return ""
}

// HasVacancy reports whether the leader of a log with these members offers a replica to the observers.
func HasVacancy(members []consensus.Member, backend consensus.Description) bool {
	return len(members) < maxVoters && hasRoom(backend, len(members))
}
