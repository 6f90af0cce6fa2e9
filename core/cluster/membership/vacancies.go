package membership

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// joiningTime is how long a new learner is expected to become a voter. After that it is taken to
// be a learner by choice, once its broker has registered.
const joiningTime = time.Minute

// vacancies tracks whether the metadata log needs another voter. Every member keeps track, so that a
// new leader knows what its predecessor knew.
type vacancies struct {
	members consensus.Membership
	joining map[uint64]time.Time // learners that have never voted, and when they appeared
	lost    bool                 // a voter was removed, and there have been too few since
}

// note takes the present membership. A learner that is there at the first look may be joining too.
func (v *vacancies) note(now consensus.Membership, at time.Time) {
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
			v.lost = true
		}
	}
	v.members, v.joining = now, joining
	v.lost = v.lost && countVoters(now.Members) < maxVoters
}

// free reports whether a joining node should become a voter. Learners that are on their way count
// as voters, so that nodes which join together do not overshoot.
func (v *vacancies) free(img *metadata.Image, backend consensus.Description) bool {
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
	return (len(v.members.Members) < maxVoters || v.lost) && v.free(img, backend)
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

// byRack sorts observers so that those whose rack has the fewest voters come first.
func byRack(observers []*metadata.Broker, members []consensus.Member, img *metadata.Image) {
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
