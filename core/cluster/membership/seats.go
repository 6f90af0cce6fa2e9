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

// seats tracks whether the metadata log needs another voter. Every member keeps track, so that a
// new leader knows what its predecessor knew.
type seats struct {
	members consensus.Membership
	joining map[uint64]time.Time // learners that have never voted, and when they appeared
	lost    bool                 // a voter was removed, and there have been too few since
}

// note takes the present membership. A learner that is there at the first look may be joining too.
func (s *seats) note(now consensus.Membership, at time.Time) {
	joining := map[uint64]time.Time{}
	for _, m := range now.Members {
		since, known := s.joining[m.ReplicaID]
		if _, old := find(s.members.Members, m.ReplicaID); !old {
			since, known = at, true
		}
		if known && m.Role != consensus.Voter {
			joining[m.ReplicaID] = since
		}
	}
	maps.DeleteFunc(joining, func(_ uint64, since time.Time) bool { return at.Sub(since) > joiningTime })
	for _, m := range s.members.Members {
		if _, stays := find(now.Members, m.ReplicaID); !stays && m.Role == consensus.Voter {
			s.lost = true
		}
	}
	s.members, s.joining = now, joining
	s.lost = s.lost && countVoters(now.Members) < maxVoters
}

// free reports whether a joining node should become a voter. Learners that are on their way count
// as voters, so that nodes which join together do not overshoot.
func (s *seats) free(img *metadata.Image, backend consensus.Description) bool {
	taken := 0
	for _, m := range s.members.Members {
		_, joining := s.joining[m.ReplicaID]
		b, registered := img.Broker(m.BrokerID)
		if m.Role == consensus.Voter || joining || !registered || b.Replica != m.ReplicaID {
			taken++
		}
	}
	return taken < maxVoters && hasRoom(backend, len(s.members.Members))
}

// vacant reports whether an observer should be promoted. A voter that was demoted keeps its seat,
// because it is expected back.
func (s *seats) vacant(img *metadata.Image, backend consensus.Description) bool {
	return (len(s.members.Members) < maxVoters || s.lost) && s.free(img, backend)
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
