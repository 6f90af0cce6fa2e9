package group

// memberState is a member's progress towards its target. The values are stored in the log.
type memberState int8

const (
	// following members own their target partitions, or will be told of a newer target.
	following memberState = 0
	// revoking members must revoke partitions before they can advance.
	revoking memberState = 1
	// awaiting members are waiting for partitions that others still own.
	awaiting memberState = 2
)

// currentAssignment is what a member owns, and the epoch it has reached (KIP-848).
type currentAssignment struct {
	epoch    int32
	previous int32 // the previous epoch, still used by a member that missed the last response
	state    memberState
	assigned partitions // partitions that it may consume
	revoked  partitions // partitions to revoke; owned until the member confirms
	// since is the epoch in which each assigned or revoked partition was given to the member
	// (KIP-1251). It is never changed in place.
	since map[partition]int32
}

// assignedIn returns the epoch since which the member has owned p without interruption.
func (s currentAssignment) assignedIn(p partition) int32 {
	if epoch, ok := s.since[p]; ok {
		return epoch
	}
	return max(s.epoch, 0)
}

// target is what a member should own, as of an epoch of the group.
type target struct {
	epoch      int32
	partitions partitions
}

// ownership is the partitions that a member reports owning, or nil if it omitted them.
type ownership = *partitions

// reconcile takes a member one step towards its target, or leaves it where it is. isFree reports
// whether no other member owns a partition.
//
// A partition never moves directly from one member to another: first the former owner is told to
// revoke it, then it confirms the revocation, and only then is the partition free.
func reconcile(s currentAssignment, to target, owned ownership, isFree func(partition) bool) currentAssignment {
	epoch := s.epoch
	switch s.state {
	case following:
		if s.epoch == to.epoch {
			return s
		}
	case revoking:
		if owns(owned, s.revoked) {
			return s
		}
	case awaiting:
	}
	next := currentAssignment{previous: s.previous, since: s.since, assigned: s.assigned.and(to.partitions)}
	if lost := s.assigned.without(next.assigned); len(lost) > 0 && owns(owned, lost) {
		next.epoch, next.state, next.revoked = epoch, revoking, lost
		return next
	}
	next.epoch, next.state = to.epoch, following
	missing := to.partitions.without(next.assigned)
	free := missing.where(isFree)
	if len(free) > 0 {
		next.since = make(map[partition]int32, len(next.assigned))
		for _, p := range next.assigned { // not the revoked ones, which may also be in free
			if epoch, ok := s.since[p]; ok {
				next.since[p] = epoch
			}
		}
	}
	next.assigned = next.assigned.with(free)
	if len(free) < len(missing) {
		next.state = awaiting
	}
	if next.epoch != s.epoch {
		next.previous = s.epoch
	}
	return next
}

// owns reports whether a member may still own some of ps. If it has not reported its partitions, it
// is assumed to own them.
func owns(owned ownership, ps partitions) bool {
	return owned == nil || len(ps.and(*owned)) > 0
}
