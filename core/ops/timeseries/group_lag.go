package timeseries

import (
	"maps"
	"slices"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/protocol/grouplag"
)

// PartitionLag is a group's lag in one partition.
type PartitionLag struct {
	Topic     string
	Partition int32
	Committed int64 // for a share group, the start offset; or grouplag.None
	Next      int64 // the first offset that the group has yet to consume, if Records is above 0
	End       int64 // the high watermark, or grouplag.None
	grouplag.Lag
	isolation replica.Isolation
}

// TopicLag is a group's lag in all partitions of a topic.
type TopicLag struct {
	Topic string
	grouplag.Lag
	Committed []PartitionLag // the partitions in which the group has an offset, in order
	unread    []PartitionLag // from Survey.unread; nil if Committed has every partition
}

// Partitions yields every partition of the topic, in order.
func (t TopicLag) Partitions(yield func(*PartitionLag) bool) {
	rest := t.Committed
	for i := range max(len(t.unread), len(t.Committed)) {
		var p *PartitionLag
		if t.unread == nil || len(rest) > 0 && int(rest[0].Partition) == i {
			p, rest = &rest[0], rest[1:]
		} else {
			p = &t.unread[i]
		}
		if !yield(p) {
			return
		}
	}
}

// GroupLag is a group's lag in all its topics.
type GroupLag struct {
	Share   bool
	Members int
	grouplag.Lag
	Topics []TopicLag // by name
}

// reader is a kind of group in a topic.
type reader struct {
	topic     string
	share     bool
	isolation replica.Isolation
}

func (s *Survey) addGroup(g groupOffsets) {
	topics := map[string]topicOffsets{}
	for _, name := range g.Assigned {
		topics[name] = topicOffsets{Topic: name}
	}
	for _, t := range g.Topics {
		topics[t.Topic] = t
	}
	out := GroupLag{Share: g.Share, Members: g.Members}
	isolation := replica.ReadCommitted
	if g.Share && !s.Image.GroupConfig(string(g.Group), metadata.BrokerConfig{}).ReadsCommitted() {
		isolation = replica.ReadUncommitted
	}
	for _, name := range slices.Sorted(maps.Keys(topics)) {
		if len(s.Extents[name]) > 0 {
			out.Topics = append(out.Topics, s.topicLag(topics[name], reader{name, g.Share, isolation}))
		}
	}
	s.Groups[string(g.Group)] = out
}

func (s *Survey) topicLag(t topicOffsets, r reader) TopicLag {
	out, extents := TopicLag{Topic: t.Topic, Committed: make([]PartitionLag, 0, len(t.Partitions))}, s.Extents[t.Topic]
	for i := range min(len(t.Partitions), len(t.Offsets)) {
		if p := t.Partitions[i]; p >= 0 && int(p) < len(extents) {
			out.Committed = append(out.Committed, r.lagIn(p, t.position(i, r.share), extents[p]))
		}
	}
	if len(out.Committed) < len(extents) {
		out.unread = s.unreadBy(r)
	}
	return out
}

func (s *Survey) unreadBy(r reader) []PartitionLag {
	if s.unread == nil {
		s.unread = map[reader][]PartitionLag{}
	}
	if s.unread[r] == nil {
		for p, e := range s.Extents[r.topic] {
			s.unread[r] = append(s.unread[r], r.lagIn(int32(p), grouplag.Position{Offset: grouplag.None, Share: r.share}, e))
		}
	}
	return s.unread[r]
}

func (r reader) lagIn(partition int32, at grouplag.Position, e Extent) PartitionLag {
	log := e.log(r.isolation)
	return PartitionLag{r.topic, partition, at.Offset, at.Next(log), e.log(replica.ReadUncommitted).End, at.In(log), r.isolation}
}

// addTotals sums up the partitions, once they have their ages.
func (s *Survey) addTotals() {
	for name, g := range s.Groups {
		for i := range g.Topics {
			t := &g.Topics[i]
			for p := range t.Partitions {
				t.Lag = t.Plus(p.Lag)
			}
			g.Lag = g.Plus(t.Lag)
		}
		s.Groups[name] = g
	}
}
