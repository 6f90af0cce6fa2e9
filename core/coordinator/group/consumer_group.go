package group

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/coordinator"
	"github.com/quorate/quorate/protocol"
)

// consumerKind is the kind of group in which the coordinator assigns the partitions (KIP-848).
var consumerKind = &kind{
	name: "consumer",
	keys: []int16{consumerEpochKey, consumerMemberKey, targetEpochKey, targetKey, consumerCurrentKey},
	new:  func(e *env, id string) group { return newConsumerGroup(e, id) },
}

// consumerGroup is a group of consumerKind. Its state follows the log.
//
// The group epoch grows when a member or a topic is added, removed or changed. The target is the
// assignment of an epoch. Each member then moves to its share of the target at its own pace.
type consumerGroup struct {
	*env
	id string

	epoch       int32
	topicsHash  int64 // hash of the topics covered by the epoch
	targetEpoch int32
	targets     map[string]partitions // by member id
	members     map[string]*consumerMember
	instances   map[string]string    // instance id to member id
	owners      map[partition]string // partition to member id

	// seen is the image that the topics were last compared with. It is not in the log.
	seen       *metadata.Image
	seenPolicy *acl.Policy
	// assignedAt is when the assignor last ran. It is not in the log either.
	assignedAt time.Time
}

// consumerMember is one member. Neither its id nor its address ever changes.
type consumerMember struct {
	id string
	subscription
	currentAssignment
	subscribed bool // there is a record of the subscription

	session *coordinator.Timer
	// deadline is when the member must have revoked its partitions.
	deadline *coordinator.Timer
}

func newConsumerGroup(e *env, id string) *consumerGroup {
	return &consumerGroup{
		env:       e,
		id:        id,
		targets:   map[string]partitions{},
		members:   map[string]*consumerMember{},
		instances: map[string]string{},
		owners:    map[partition]string{},
	}
}

func (c *consumerGroup) start(now time.Time) {
	for _, m := range c.members {
		c.watch(now, m)
		c.limitRevocation(now, m, true)
	}
}

// stop has nothing to do: no request waits in a consumer group, and its timers belong to members.
func (c *consumerGroup) stop(protocol.ErrorCode) {}

func (c *consumerGroup) listing() (protocolType, state string) { return consumerProtocol, c.state() }

func (c *consumerGroup) isEmpty() bool { return len(c.members) == 0 }

func (c *consumerGroup) expire(ts *tombstones) {
	if c.isEmpty() {
		c.erase(ts.write)
	}
}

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
		m.session = c.timers.New(c.id, func(t *coordinator.Turn) { c.expireMember(t, m, "its session has expired") })
		m.deadline = c.timers.New(c.id, func(t *coordinator.Turn) { c.expireMember(t, m, "it did not complete the rebalance in time") })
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
func (c *consumerGroup) move(m *consumerMember, s currentAssignment) {
	for _, ps := range []partitions{m.assigned, m.revoked} {
		for _, p := range ps {
			if c.owners[p] == m.id {
				delete(c.owners, p)
			}
		}
	}
	m.currentAssignment = s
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
	m.session.Stop()
	m.deadline.Stop()
	delete(c.members, m.id)
}

// settled reports whether a member has all of its target.
func (c *consumerGroup) settled(m *consumerMember) bool {
	return m.state == following && m.epoch == c.targetEpoch
}

// state returns Kafka's name for the group's state.
func (c *consumerGroup) state() string {
	switch {
	case c.isEmpty():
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

func (c *consumerGroup) subscriptions() subscriptions {
	s, seen := subscriptions{topics: map[string]struct{}{}}, map[string]struct{}{}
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
	return s
}

// How ConsumerGroupDescribe names the protocol that a member speaks.
const (
	speaksClassic  = 0
	speaksConsumer = 1
)

func (c *consumerGroup) describe() kmsg.ConsumerGroupDescribeResponseGroup {
	g, img := kmsg.NewConsumerGroupDescribeResponseGroup(), c.images.Current()
	g.Group, g.State, g.Epoch, g.AssignmentEpoch = c.id, c.state(), c.epoch, c.targetEpoch
	members := c.inOrder()
	g.AssignorName = preferredAssignor(members, c.cfg.Assignors)
	for _, m := range members {
		gm := kmsg.NewConsumerGroupDescribeResponseGroupMember()
		gm.MemberID, gm.InstanceID, gm.RackID, gm.MemberEpoch = m.id, m.instance, m.rack, m.epoch
		gm.ClientID, gm.ClientHost = m.clientID, m.clientHost
		gm.SubscribedTopics, gm.SubscribedTopicRegex = m.topics, nullable(m.regex)
		gm.Assignment, gm.TargetAssignment = describePartitions(img, m.assigned), describePartitions(img, c.targets[m.id])
		gm.MemberType = speaksConsumer
		if m.classic != nil {
			gm.MemberType = speaksClassic
		}
		g.Members = append(g.Members, gm)
	}
	return g
}

func describePartitions(img *metadata.Image, ps partitions) kmsg.Assignment {
	a := kmsg.NewAssignment()
	for id, indexes := range ps.topics {
		if topic, ok := img.TopicByID(id); ok {
			tp := kmsg.NewAssignmentTopicPartition()
			tp.TopicID, tp.Topic, tp.Partitions = id, topic.Name, indexes
			a.TopicPartitions = append(a.TopicPartitions, tp)
		}
	}
	return a
}
