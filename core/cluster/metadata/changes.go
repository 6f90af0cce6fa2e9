package metadata

import (
	"iter"
	"maps"

	"github.com/quorate/quorate/core/cluster/metadata/trie"
	"github.com/quorate/quorate/core/cluster/settings"
)

// ChangedTopics yields the topics whose partitions or overrides may differ from those in since, each as it was
// and as it is. The first is nil for a new topic, and the second for a deleted one. Partitions that did not
// change are the same pointers in both.
//
// It costs in proportion to the changes, unless a snapshot was installed between the two images.
func (i *Image) ChangedTopics(since *Image) iter.Seq2[*Topic, *Topic] {
	return func(yield func(before, after *Topic) bool) {
		for id := range trie.Changed(i.topics, since.topics) {
			before, _ := since.TopicByID(id)
			if after, _ := i.TopicByID(id); before != after && !yield(before, after) {
				return
			}
		}
		for r := range trie.Changed(i.topicConfigs, since.topicConfigs) {
			before, _ := since.Topic(r.Name)
			if after, ok := i.Topic(r.Name); ok && before == after && !yield(before, after) {
				return
			}
		}
	}
}

// SameTopicDefaults reports whether topics inherit the same settings from both broker configurations.
func SameTopicDefaults(a, b BrokerConfig) bool {
	sameLayer := func(n int) bool { return maps.Equal(a.own[n].values, b.own[n].values) }
	if sameLayer(brokerLayer) && sameLayer(clusterLayer) && a.cluster.sameAs(b.cluster) {
		return true
	}
	for _, def := range settings.Topics {
		before, _, _ := TopicConfig{broker: a}.Value(def.Name)
		if after, _, _ := (TopicConfig{broker: b}).Value(def.Name); before != after {
			return false
		}
	}
	return TopicConfig{broker: a}.MinISR() == TopicConfig{broker: b}.MinISR() // unset differs from every value
}
