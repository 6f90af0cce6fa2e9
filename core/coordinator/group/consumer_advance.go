package group

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/coordinator"
)

// memberStep is a consumer group member's request, in either protocol.
type memberStep struct {
	id string
	// before is the member's current state, or nil for a new member. Its id differs when a new
	// member replaces a static member.
	before *consumerMember
	// rejoins is set if the member starts over without partitions.
	rejoins      bool
	subscription subscription
	owned        ownership
}

// position returns where the member stands before the step.
func (s *memberStep) position() currentAssignment {
	switch {
	case s.before == nil:
		return currentAssignment{}
	case s.rejoins:
		return currentAssignment{assigned: s.before.assigned}
	default:
		return s.before.currentAssignment
	}
}

// replaces reports whether the member replaces another member.
func (s *memberStep) replaces() bool { return s.before != nil && s.before.id != s.id }

// advance brings the group up to date with its members and topics, and moves the member one step closer
// to its target. It returns where the member will stand once the records are in the log.
func (c *consumerGroup) advance(t *coordinator.Turn, s memberStep) currentAssignment {
	img := c.images.Current()
	if s.replaces() {
		writeMemberTombstones(t, c.id, s.before.id)
	}
	isNew := s.before == nil || s.replaces()
	if isNew || !reflect.DeepEqual(s.before.subscription, s.subscription) {
		t.Write(consumerKey(consumerMemberKey, c.id, s.id), subscriptionValue(s.subscription))
	}
	to := c.retarget(t, s, img)
	from := s.position()
	next := reconcile(from, to, s.owned, func(p partition) bool {
		owner, owned := c.owners[p]
		return !owned || owner == s.id || s.before != nil && owner == s.before.id
	})
	moved := isNew || !s.before.same(next)
	if moved {
		t.Write(consumerKey(consumerCurrentKey, c.id, s.id), currentAssignmentValue(next))
	}
	t.OnApplied(func(err error) {
		stored, ok := c.groups.find(c.id).(*consumerGroup) // not c, if these records created the group
		if !ok {
			return
		}
		if err == nil {
			stored.seen, stored.seenPolicy = img, c.cfg.Authorization(img)
		}
		if mem := stored.members[s.id]; mem != nil {
			stored.watch(t.Now, mem)
			stored.limitRevocation(t.Now, mem, moved)
		}
	})
	return next
}

func (s currentAssignment) same(other currentAssignment) bool {
	return s.epoch == other.epoch && s.previous == other.previous && s.state == other.state &&
		slices.Equal(s.assigned, other.assigned) && slices.Equal(s.revoked, other.revoked)
}

// retarget begins a new epoch if the members or their topics have changed, and assigns the
// partitions if the last epoch has no target yet. It returns the target of the step's member.
func (c *consumerGroup) retarget(t *coordinator.Turn, s memberStep, img *metadata.Image) target {
	mine := s.id
	if s.before != nil {
		mine = s.before.id
	}
	current := func() target {
		if s.replaces() {
			t.Write(consumerKey(targetKey, c.id, s.id), targetValue(c.targets[mine]))
		}
		return target{c.targetEpoch, c.targets[mine]}
	}
	changed := s.before == nil || s.before.key() != s.subscription.key() || c.changesAssignor(s, c.cfg.Assignors)
	outdated := changed || c.epoch != c.targetEpoch
	switch {
	case !outdated && c.hasSeen(img):
		return current()
	case outdated && c.postpones(t.Now, s):
		if changed {
			t.Write(consumerKey(consumerEpochKey, c.id), epochValue(c.epoch+1, c.topicsHash))
		}
		return current()
	}
	members := c.after(s)
	topics := newResolver(img, c.cfg.Authorization(img))
	assignees := make([]assignee, len(members))
	for i, mem := range members {
		assignees[i] = assignee{id: mem.id, instance: deref(mem.instance), topics: topics.topics(&mem.subscription), current: c.targets[mem.id]}
		if mem.id == s.id {
			assignees[i].current = c.targets[mine]
		}
	}
	epoch, hash := c.epoch, topics.hash()
	if changed || hash != c.topicsHash {
		epoch++
		t.Write(consumerKey(consumerEpochKey, c.id), epochValue(epoch, hash))
	}
	if epoch == c.targetEpoch {
		return current()
	}
	c.assignedAt = t.Now
	name := preferredAssignor(members, c.cfg.Assignors)
	targets := assignors[name](assignees)
	for _, member := range slices.Sorted(maps.Keys(targets)) {
		if old, ok := c.targets[member]; !ok || !slices.Equal(old, targets[member]) {
			t.Write(consumerKey(targetKey, c.id, member), targetValue(targets[member]))
		}
	}
	t.Write(consumerKey(targetEpochKey, c.id), targetEpochValue(epoch))
	c.log.Info("a group has a new assignment", "group", c.id, "epoch", epoch, "members", len(members), "assignor", name)
	return target{epoch, targets[s.id]}
}

// hasSeen reports whether the subscriptions match the same partitions in img as in the image that they
// were last compared with. It looks only at the topics that differ.
func (c *consumerGroup) hasSeen(img *metadata.Image) bool {
	if c.seen == img {
		return true
	}
	if c.seen == nil || c.seen.ACLs() != img.ACLs() || c.seenPolicy != c.cfg.Authorization(img) {
		return false
	}
	var subscribed subscriptions
	for before, after := range img.ChangedTopics(c.seen) {
		if before != nil && after != nil && len(before.Partitions) == len(after.Partitions) {
			continue
		}
		if subscribed.topics == nil {
			subscribed = c.subscriptions()
		}
		if subscribed.has(cmp.Or(before, after).Name) {
			return false
		}
	}
	return true
}

// An assignment costs time and log space in proportion to the group, so a large group gets at most
// one per interval, however many members join.
const (
	largeGroup         = 100
	assignmentInterval = time.Second
)

// postpones reports whether the next assignment is deferred to a later heartbeat. It is never
// deferred for a classic member, which would rejoin in a loop meanwhile.
func (c *consumerGroup) postpones(now time.Time, s memberStep) bool {
	return len(c.members) >= largeGroup && s.subscription.classic == nil && now.Sub(c.assignedAt) < assignmentInterval
}

// changesAssignor reports whether an existing member's step tips the vote for the assignor.
func (c *consumerGroup) changesAssignor(s memberStep, offered []string) bool {
	return s.before.assignor != s.subscription.assignor && preferredAssignor(c.inOrder(), offered) != preferredAssignor(c.after(s), offered)
}

// after returns the members as they will be after the step, sorted by id.
func (c *consumerGroup) after(s memberStep) []*consumerMember {
	members := slices.DeleteFunc(c.inOrder(), func(m *consumerMember) bool { return m == s.before })
	members = append(members, &consumerMember{id: s.id, subscription: s.subscription})
	slices.SortFunc(members, func(a, b *consumerMember) int { return cmp.Compare(a.id, b.id) })
	return members
}

// writeMemberTombstones deletes all records of a member.
func writeMemberTombstones(t *coordinator.Turn, group, member string) {
	for _, version := range memberKeys {
		t.Write(consumerKey(version, group, member), nil)
	}
}

// watch restarts the member's session.
func (c *consumerGroup) watch(now time.Time, mem *consumerMember) {
	session := c.timing().session
	if mem.classic != nil {
		session = mem.classic.sessionTimeout
	}
	mem.session.Set(now.Add(session))
}

// limitRevocation gives the member its requested time to revoke partitions.
func (c *consumerGroup) limitRevocation(now time.Time, mem *consumerMember, moved bool) {
	switch {
	case mem.state == revoking && (moved || !mem.deadline.IsSet()):
		c.limit(now, mem)
	case mem.state != revoking:
		mem.deadline.Stop()
	}
}

// limit removes the member after its rebalance timeout, unless the deadline is stopped first.
func (c *consumerGroup) limit(now time.Time, mem *consumerMember) {
	mem.deadline.Set(now.Add(mem.rebalanceTimeout))
}

// expireMember removes a member, and retries after a pause if the write fails.
func (c *consumerGroup) expireMember(t *coordinator.Turn, mem *consumerMember, why string) {
	if c.members[mem.id] != mem {
		return
	}
	c.log.Info("member removed", "group", c.id, "member", mem.id, "reason", why)
	c.remove(t, mem)
	t.OnApplied(func(err error) {
		if err != nil {
			mem.session.Set(t.Now.Add(writeRetry))
		}
	})
}

// remove removes members. The next heartbeat of another member reassigns their partitions.
// If all remaining members speak the classic protocol, the group becomes a classic group.
func (c *consumerGroup) remove(t *coordinator.Turn, gone ...*consumerMember) {
	if downgrade(t, c, gone) {
		return
	}
	for _, mem := range gone {
		writeMemberTombstones(t, c.id, mem.id)
	}
	t.Write(consumerKey(consumerEpochKey, c.id), epochValue(c.epoch+1, c.topicsHash))
}
