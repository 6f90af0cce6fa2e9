package group

import (
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/coordinator"
	"github.com/quorate/quorate/core/metadata"
	"github.com/quorate/quorate/protocol"
)

// list returns the groups that pass the filters; an empty filter matches every group.
func (m *machine) list(states, types []string) []kmsg.ListGroupsResponseGroup {
	var out []kmsg.ListGroupsResponseGroup
	for _, g := range m.groups {
		lg := kmsg.NewListGroupsResponseGroup()
		lg.Group, lg.ProtocolType, lg.GroupState, lg.GroupType = g.id, g.protocolType, g.state.String(), classicType
		if g.consumer != nil {
			lg.ProtocolType, lg.GroupState, lg.GroupType = consumerProtocol, g.consumer.state(), consumerType
		}
		if passes(states, lg.GroupState) && passes(types, lg.GroupType) {
			out = append(out, lg)
		}
	}
	return out
}

func passes(filter []string, value string) bool {
	return len(filter) == 0 || slices.ContainsFunc(filter, func(f string) bool { return strings.EqualFold(f, value) })
}

// describe describes a group. An unknown group is reported as dead.
func (m *machine) describe(id string) kmsg.DescribeGroupsResponseGroup {
	dg := kmsg.NewDescribeGroupsResponseGroup()
	dg.Group = id
	g := m.groups[id]
	if g == nil || g.consumer != nil { // ConsumerGroupDescribe handles consumer groups
		dg.State = dead.String()
		return dg
	}
	dg.State, dg.ProtocolType = g.state.String(), g.protocolType
	if g.state == stable {
		dg.Protocol = g.protocol
	}
	for _, mem := range g.inOrder() {
		dm := kmsg.NewDescribeGroupsResponseGroupMember()
		dm.MemberID, dm.InstanceID, dm.ClientID, dm.ClientHost = mem.id, mem.instance, mem.clientID, mem.clientHost
		if g.state == stable {
			dm.ProtocolMetadata, dm.MemberAssignment = mem.metadata(g.protocol), mem.assignment
		}
		dg.Members = append(dg.Members, dm)
	}
	return dg
}

// deletable returns a group, or nil. As in Kafka, offsets in an open transaction are enough for a group
// to exist.
func (m *machine) deletable(id string) *group {
	if m.groups[id] == nil && len(m.pending.of(id)) > 0 {
		return newGroup(id)
	}
	return m.groups[id]
}

// remove deletes a group and its offsets, including those in open transactions. more reports that the
// deletion did not fit into one turn.
func (m *machine) remove(t *coordinator.Turn, id string) (code protocol.ErrorCode, more bool) {
	g := m.deletable(id)
	switch {
	case g == nil:
		return protocol.GroupIDNotFound, false
	case g.state != empty || len(g.pending) > 0 || g.consumer != nil && len(g.consumer.members) > 0:
		return protocol.NonEmptyGroup, false
	}
	ts := &tombstones{turn: t}
	onlyPending := slices.DeleteFunc(m.pending.of(id), g.hasOffset)
	for _, tp := range append(g.sortedOffsets(), onlyPending...) {
		if ts.full() {
			return protocol.None, true
		}
		ts.write(offsetKey(id, tp))
	}
	if g.consumer != nil {
		eraseConsumers(id, g.consumer, ts.write)
	}
	ts.write(groupKey(id))
	m.log.Info("group deleted", "group", id)
	return protocol.None, false
}

// removeOffsets deletes a group's offsets and returns one code for each partition.
func (m *machine) removeOffsets(t *coordinator.Turn, req *kmsg.OffsetDeleteRequest, img *metadata.Image) ([][]protocol.ErrorCode, protocol.ErrorCode) {
	g := m.deletable(req.Group)
	switch {
	case g == nil:
		return nil, protocol.GroupIDNotFound
	case g.state != empty && g.protocolType != consumerProtocol:
		return nil, protocol.NonEmptyGroup
	}
	codes, subscribed := make([][]protocol.ErrorCode, len(req.Topics)), g.subscriptions()
	for i, rt := range req.Topics {
		codes[i] = make([]protocol.ErrorCode, len(rt.Partitions))
		topic, known := img.Topic(rt.Topic)
		for j, p := range rt.Partitions {
			switch {
			case !known || p.Partition < 0 || int(p.Partition) >= len(topic.Partitions):
				codes[i][j] = protocol.UnknownTopicOrPartition
			case subscribed.has(rt.Topic):
				codes[i][j] = protocol.GroupSubscribedToTopic
			default:
				m.removeOffset(t, g, topicPartition{rt.Topic, p.Partition})
			}
		}
	}
	return codes, protocol.None
}

// removeOffset deletes an offset. The tombstone also supersedes offsets in open transactions.
func (m *machine) removeOffset(t *coordinator.Turn, g *group, tp topicPartition) {
	if g.hasOffset(tp) || m.pending.has(groupPartition{g.id, tp}) {
		t.Write(offsetKey(g.id, tp), nil)
	}
}

func (g *group) hasOffset(tp topicPartition) bool {
	_, ok := g.offsets[tp]
	return ok
}

// subscriptions holds the topics that the members of a group consume.
type subscriptions struct {
	topics  map[string]struct{}
	regexes []*regexp.Regexp
	unknown bool // a member's metadata cannot be read: it may consume any topic
}

func (s subscriptions) has(topic string) bool {
	_, ok := s.topics[topic]
	return ok || s.unknown || slices.ContainsFunc(s.regexes, func(re *regexp.Regexp) bool { return re.MatchString(topic) })
}

// subscriptions reads the metadata of every member.
func (g *group) subscriptions() subscriptions {
	s := subscriptions{topics: map[string]struct{}{}}
	if g.consumer != nil {
		g.consumer.addSubscriptions(&s)
	}
	for _, m := range g.members {
		if len(m.protocols) == 0 {
			continue
		}
		var metadata kmsg.ConsumerMemberMetadata
		if metadata.ReadFrom(m.protocols[0].metadata) != nil {
			return subscriptions{unknown: true}
		}
		for _, topic := range metadata.Topics {
			s.topics[topic] = struct{}{}
		}
	}
	return s
}
