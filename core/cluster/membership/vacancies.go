package membership

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// joiningTime is how long a new learner counts as a future voter. After that it is assumed to stay a learner on purpose,
// provided that its broker has registered.
const joiningTime = time.Minute

// vacancies tracks whether the metadata log needs another voter. Every member keeps track, so that a
// new leader knows what its predecessor knew.
type vacancies struct {
	members   consensus.Membership
	joining   map[uint64]time.Time // learners that have never voted, and when they appeared
	lostVoter bool                 // a voter was removed, and there have been too few since
}

// update records the current membership. The first call counts every learner as joining, because their ages are unknown.
func (v *vacancies) update(now consensus.Membership, at time.Time) {
	joining := map[uint64]time.Time{}
	for _, m := range now.Members {
		since, known := v.joining[m.ReplicaID]
		if _, old := find(v.members.Members, m.ReplicaID); !old {
			since, known = at, true
		}
		if known && m.Role != consensus.Voter {
			joining[m.ReplicaID] = since
		}
	}
	maps.DeleteFunc(joining, func(_ uint64, since time.Time) bool { return at.Sub(since) > joiningTime })
	for _, m := range v.members.Members {
		if _, stays := find(now.Members, m.ReplicaID); !stays && m.Role == consensus.Voter {
			v.lostVoter = true
		}
	}
	v.members, v.joining = now, joining
	v.lostVoter = v.lostVoter && countVoters(now.Members) < maxVoters
}

// needsVoter reports whether a joining node should become a voter. Learners that are still joining count as voters, so
// that nodes which join together do not exceed maxVoters.
func (v *vacancies) needsVoter(img *metadata.Image, backend consensus.Description) bool {
	taken := 0
	for _, m := range v.members.Members {
		_, joining := v.joining[m.ReplicaID]
		b, registered := img.Broker(m.BrokerID)
		if m.Role == consensus.Voter || joining || !registered || b.Replica != m.ReplicaID {
			taken++
		}
	}
	return taken < maxVoters && hasRoom(backend, len(v.members.Members))
}

// vacant reports whether an observer should be promoted. Demoting a voter leaves no vacancy,
// because that voter is expected back.
func (v *vacancies) vacant(img *metadata.Image, backend consensus.Description) bool {
	return (len(v.members.Members) < maxVoters || v.lostVoter) && v.needsVoter(img, backend)
}

// hasRoom reports whether a backend with that many members can add a learner.
func hasRoom(backend consensus.Description, members int) bool {
	limit := int(backend.Limits.MaxMembers)
	return hasLearners(backend) && (limit == 0 || members < limit)
}

// hasLearners reports whether a backend can add members at all.
func hasLearners(backend consensus.Description) bool {
	return slices.Contains(backend.Capabilities, consensus.CapLearners)
}

// sortByRack spreads the voters over the racks: it puts the observers first whose rack has the fewest voters.
func sortByRack(observers []*metadata.Broker, members []consensus.Member, img *metadata.Image) {
	voters := map[string]int{}
	for _, m := range members {
		if b, ok := img.Broker(m.BrokerID); ok && m.Role == consensus.Voter {
			voters[b.Rack]++
		}
	}
	slices.SortStableFunc(observers, func(a, b *metadata.Broker) int { return cmp.Compare(voters[a.Rack], voters[b.Rack]) })
}

func countVoters(members []consensus.Member) (n int) {
	for _, m := range members {
		if m.Role == consensus.Voter {
			n++
		}
	}
	return n
}

func find(members []consensus.Member, replica uint64) (consensus.Member, bool) {
	at := slices.IndexFunc(members, func(m consensus.Member) bool { return m.ReplicaID == replica })
	if at < 0 {
		return consensus.Member{}, false
	}
	return members[at], true
}
