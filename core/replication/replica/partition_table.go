package replica

import (
	"sync/atomic"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/metadata/trie"
	"github.com/quorate/quorate/protocol"
)

// partitionMap is spelled out in struct fields: Go 1.26 can fail to compile a cycle of types through an alias.
type partitionMap = trie.Map[partitionKey, *Partition]

// partitionTable publishes the open partitions. Only the holder of reconciler.turn writes it.
type partitionTable struct {
	atomic.Pointer[trie.Map[partitionKey, *Partition]]
	opened atomic.Bool // the logs of the first image are open

	images metadata.Images
	disk   *diskFailure
}

func newPartitionTable(images metadata.Images, failure *diskFailure) *partitionTable {
	t := &partitionTable{images: images, disk: failure}
	t.Store(&partitionMap{})
	return t
}

// current returns the partitions that are open now.
func (t *partitionTable) current() partitionMap { return *t.Load() }

// find implements Manager.Partition.
func (t *partitionTable) find(topicID metadata.UUID, partition int32) (*Partition, error) {
	if p, ok := trie.Get(t.current(), partitionKey{topicID, partition}); ok {
		return p, nil
	}
	img := t.images.Current()
	topic, ok := img.TopicByID(topicID)
	switch {
	case !ok:
		return nil, protocol.Errorf(protocol.UnknownTopicID, "no topic has the id %s", topicID)
	case img.Partition(topicID, partition) == nil:
		return nil, protocol.Errorf(protocol.UnknownTopicOrPartition, "topic %s has no partition %d", topic.Name, partition)
	case t.disk.failed():
		return nil, protocol.Errorf(protocol.KafkaStorageError, "the disk of this broker has failed")
	}
	return nil, protocol.Errorf(protocol.NotLeaderOrFollower, "%s-%d has no replica on this broker", topic.Name, partition)
}
