package partitiondirs

import (
	"bytes"
	"cmp"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/quarantine"
)

// PartitionID identifies a partition in the metadata.
type PartitionID struct {
	TopicID   metadata.UUID
	Partition int32
}

func (id PartitionID) compare(other PartitionID) int {
	return cmp.Or(bytes.Compare(id.TopicID[:], other.TopicID[:]), cmp.Compare(id.Partition, other.Partition))
}

// Key identifies a partition's directory. The name distinguishes it from an operator's copy, and the topic id from the
// directory of a recreated topic.
type Key struct {
	Topic     string
	Partition int32
	TopicID   metadata.UUID
}

func (k Key) id() PartitionID { return PartitionID{k.TopicID, k.Partition} }

func (k Key) origin() quarantine.Origin {
	return quarantine.Origin{Topic: k.Topic, TopicID: k.TopicID, Partition: k.Partition}
}
