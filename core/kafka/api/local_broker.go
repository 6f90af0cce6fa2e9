package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

// localBroker is the broker that answers.
type localBroker struct {
	contact
	id      int32
	static  metadata.Static
	members func() []int32 // see Components.Members
}

// config returns the broker's settings in an image.
func (b localBroker) config(img *metadata.Image) metadata.BrokerConfig {
	return img.BrokerConfig(b.id, b.static)
}

// sizing returns the defaults that follow the cluster's size.
func (b localBroker) sizing(img *metadata.Image) metadata.Sizing {
	s := metadata.Sizing{Image: img, Config: b.config(img)}
	if b.members != nil {
		s.Members = b.members()
	}
	return s
}

// notHere turns "this broker has no such partition" into the error that the client needs: either
// another broker leads the partition, or it does not exist.
func (b localBroker) notHere(t *metadata.Topic, partition int32, err error) error {
	if partition < 0 || int(partition) >= len(t.Partitions) {
		return protocol.Errorf(protocol.UnknownTopicOrPartition, "topic %q has %d partitions, no partition %d", t.Name, len(t.Partitions), partition)
	}
	if code := protocol.CodeOf(err); code == protocol.UnknownTopicOrPartition || code == protocol.UnknownTopicID {
		return protocol.Errorf(protocol.NotLeaderOrFollower, "partition %d of %q is not on broker %d", partition, t.Name, b.id)
	}
	return err
}

// pageSize returns the number of partitions in one response. It is at least 1, so that paging
// terminates.
func (b localBroker) pageSize(img *metadata.Image, req *kmsg.DescribeTopicPartitionsRequest) int {
	limit := b.config(img).Int64("max.request.partition.size.limit")
	return max(1, min(int(req.ResponsePartitionLimit), int(limit)))
}
