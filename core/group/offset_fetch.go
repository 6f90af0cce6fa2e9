package group

import (
	"cmp"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/metadata"
	"github.com/quorate/quorate/protocol"
)

// noOffset is the result for a partition without a committed offset.
const noOffset = -1

// fetch returns a group's offsets for the given topics, or all of them if topics is nil. An unknown
// group has no offsets, which is not an error. With stable, an offset that an open transaction may
// change has an error instead (KIP-447).
func (m *machine) fetch(group string, topics []kmsg.OffsetFetchRequestGroupTopic, stable bool, img *metadata.Image) []kmsg.OffsetFetchResponseGroupTopic {
	g := m.groups[group]
	if topics == nil {
		topics = g.committedTopics(img)
	}
	out := make([]kmsg.OffsetFetchResponseGroupTopic, 0, len(topics))
	for _, rt := range topics {
		t := kmsg.NewOffsetFetchResponseGroupTopic()
		t.Topic = rt.Topic
		for _, p := range rt.Partitions {
			tp := topicPartition{rt.Topic, p}
			found := g.fetchOne(tp, img)
			if stable && m.pending.has(groupPartition{group, tp}) {
				found.Offset, found.LeaderEpoch, found.Metadata = noOffset, -1, new("")
				found.ErrorCode = int16(protocol.UnstableOffsetCommit)
			}
			t.Partitions = append(t.Partitions, found)
		}
		out = append(out, t)
	}
	return out
}

// fetchOne returns one offset. An offset committed for a topic that has since been
// deleted does not apply to a new topic with the same name.
func (g *group) fetchOne(tp topicPartition, img *metadata.Image) kmsg.OffsetFetchResponseGroupTopicPartition {
	p := kmsg.NewOffsetFetchResponseGroupTopicPartition()
	p.Partition, p.Offset, p.LeaderEpoch, p.Metadata = tp.partition, noOffset, -1, new("")
	if g == nil {
		return p
	}
	o, ok := g.offsets[tp]
	if !ok || isOrphan(o, tp.topic, img) {
		return p
	}
	p.Offset, p.LeaderEpoch, p.Metadata = o.offset, o.leaderEpoch, new(o.metadata)
	return p
}

// committedTopics lists every partition with a committed offset, in request form.
func (g *group) committedTopics(img *metadata.Image) []kmsg.OffsetFetchRequestGroupTopic {
	if g == nil {
		return nil
	}
	var topics []kmsg.OffsetFetchRequestGroupTopic
	for _, tp := range g.sortedOffsets() {
		if isOrphan(g.offsets[tp], tp.topic, img) {
			continue
		}
		if len(topics) == 0 || topics[len(topics)-1].Topic != tp.topic {
			t := kmsg.NewOffsetFetchRequestGroupTopic()
			t.Topic = tp.topic
			topics = append(topics, t)
		}
		last := &topics[len(topics)-1]
		last.Partitions = append(last.Partitions, tp.partition)
	}
	return topics
}

func (g *group) sortedOffsets() []topicPartition {
	return slices.SortedFunc(maps.Keys(g.offsets), compareTopicPartitions)
}

func compareTopicPartitions(a, b topicPartition) int {
	return cmp.Or(cmp.Compare(a.topic, b.topic), cmp.Compare(a.partition, b.partition))
}

// isOrphan reports whether an offset's topic is gone. The image is never older than it was when
// the offset was committed, because a coordinator starts leading with a newer image than its
// predecessor's.
func isOrphan(o offset, topic string, img *metadata.Image) bool {
	t, ok := img.Topic(topic)
	return !ok || o.topicID != (metadata.UUID{}) && o.topicID != t.ID
}
