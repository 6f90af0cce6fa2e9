package group

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/core/coordinator"
	"github.com/quorate/quorate/core/metadata"
)

// consumerGroup is a group's state, apart from its offsets, if the coordinator assigns the
// partitions (KIP-848). It belongs to the shard's goroutine, and follows the log.
//
// The group epoch grows when a member or a topic is added, removed or changed. The target is the
// assignment of an epoch. Each member then moves to its share of the target at its own pace.
type consumerGroup struct {
	epoch       int32
	topicsHash  int64 // hash of the topics covered by the epoch
	targetEpoch int32
	targets     map[string]partitions // by member id
	members     map[string]*consumerMember
	instances   map[string]string    // instance id to member id
	owners      map[partition]string // partition to member id

	// seen is the image that the topics were last compared with. It is not in the log.
	seen *metadata.Image
	// assignedAt is when the assignor last ran. It is not in the log either.
	assignedAt time.Time
}

// consumerMember is one member. Neither its id nor its address ever changes.
type consumerMember struct {
	id string
	subscription
	standing
	subscribed bool // there is a record of the subscription

	session *coordinator.Timer
	// deadline is when the member must have revoked its partitions.
	deadline *coordinator.Timer
}

func newConsumerGroup() *consumerGroup {
	return &consumerGroup{
		targets:   map[string]partitions{},
		members:   map[string]*consumerMember{},
		instances: map[string]string{},
		owners:    map[partition]string{},
	}
}

// unused reports whether the log has no records of the group.
func (c *consumerGroup) unused() bool {
	return c.epoch == 0 && c.targetEpoch == 0 && len(c.targets) == 0 && len(c.members) == 0
}

// inOrder returns the members sorted by id.
func (c *consumerGroup) inOrder() []*consumerMember {
	return slices.SortedFunc(maps.Values(c.members), func(a, b *consumerMember) int { return cmp.Compare(a.id, b.id) })
}

// member returns a member, creating it if necessary.
func (c *consumerGroup) member(id string) *consumerMember {
	m := c.members[id]
	if m == nil {
		m = &consumerMember{id: id}
		c.members[id] = m
	}
	return m
}

func (c *consumerGroup) subscribe(m *consumerMember, s subscription) {
	c.release(m)
	m.subscription, m.subscribed = s, true
	if s.instance != nil {
		c.instances[*s.instance] = m.id
	}
}

// release frees the member's instance id.
func (c *consumerGroup) release(m *consumerMember) {
	if m.instance != nil && c.instances[*m.instance] == m.id {
		delete(c.instances, *m.instance)
	}
}

// move changes what the member owns.
func (c *consumerGroup) move(m *consumerMember, s standing) {
	for _, ps := range []partitions{m.assigned, m.revoked} {
		for _, p := range ps {
			if c.owners[p] == m.id {
				delete(c.owners, p)
			}
		}
	}
	m.standing = s
	for _, ps := range []partitions{s.assigned, s.revoked} {
		for _, p := range ps {
			c.owners[p] = m.id
		}
	}
}

// forget drops a member that has no records in the log.
func (c *consumerGroup) forget(m *consumerMember) {
	if m.subscribed || m.epoch != 0 || len(m.assigned)+len(m.revoked) > 0 {
		return
	}
	m.stop()
	delete(c.members, m.id)
}

func (m *consumerMember) stop() {
	for _, timer := range []*coordinator.Timer{m.session, m.deadline} {
		if timer != nil {
			timer.Stop()
		}
	}
}

// settled reports whether a member has all of its target.
func (c *consumerGroup) settled(m *consumerMember) bool {
	return m.state == following && m.epoch == c.targetEpoch
}

// state returns Kafka's name for the group's state.
func (c *consumerGroup) state() string {
	switch {
	case len(c.members) == 0:
		return empty.String()
	case c.epoch > c.targetEpoch:
		return "Assigning"
	}
	for _, m := range c.members {
		if !c.settled(m) {
			return "Reconciling"
		}
	}
	return stable.String()
}

// preferredAssignor returns the assignor that most members ask for, or else the broker's
// first assignor.
func preferredAssignor(members []*consumerMember, offered []string) string {
	votes := map[string]int{}
	for _, m := range members {
		votes[m.assignor]++
	}
	best := offered[0]
	for _, name := range offered {
		if votes[name] > votes[best] {
			best = name
		}
	}
	return best
}

// eraseConsumers deletes all records of a group except its offsets.
func eraseConsumers(id string, c *consumerGroup, write func(key []byte)) {
	members := map[string]struct{}{}
	for member := range c.members {
		members[member] = struct{}{}
	}
	for member := range c.targets {
		members[member] = struct{}{}
	}
	for _, member := range slices.Sorted(maps.Keys(members)) {
		for _, version := range memberKeys {
			write(consumerKey(version, id, member))
		}
	}
	write(consumerKey(targetEpochKey, id))
	write(consumerKey(consumerEpochKey, id))
}

func (c *consumerGroup) addSubscriptions(s *subscriptions) {
	seen := map[string]struct{}{}
	for _, m := range c.members {
		for _, topic := range m.topics {
			s.topics[topic] = struct{}{}
		}
		if _, again := seen[m.regex]; again || m.regex == "" {
			continue
		}
		seen[m.regex] = struct{}{}
		if re, err := compileTopics(m.regex); err == nil {
			s.regexes = append(s.regexes, re)
		}
	}
}
