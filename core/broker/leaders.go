package broker

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/protocol"
)

const epochEndLane = "epoch-end"

// leaders implements group.Leaders.
type leaders struct {
	self     int32
	replicas *replica.Manager
	peers    *interbroker.Pool
}

func (l leaders) EpochEnd(ctx context.Context, topic *metadata.Topic, partition, epoch int32) (int64, error) {
	p := topic.Partitions[partition]
	switch p.Leader {
	case metadata.NoLeader:
		return 0, protocol.Errorf(protocol.LeaderNotAvailable, "the partition has no leader")
	case l.self:
		local, err := l.replicas.Partition(topic.ID, partition)
		if err != nil {
			return 0, err
		}
		_, end, err := local.EpochEnd(p.LeaderEpoch, epoch)
		return end, err
	}
	asked := kmsg.NewOffsetForLeaderEpochRequestTopicPartition()
	asked.Partition, asked.CurrentLeaderEpoch, asked.LeaderEpoch = partition, p.LeaderEpoch, epoch
	req := kmsg.NewPtrOffsetForLeaderEpochRequest()
	req.Topics = []kmsg.OffsetForLeaderEpochRequestTopic{{Topic: topic.Name, Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{asked}}}
	resp, err := l.peers.Request(ctx, p.Leader, epochEndLane, req)
	if err != nil {
		return 0, err
	}
	answers := resp.(*kmsg.OffsetForLeaderEpochResponse).Topics //nolint:errcheck // the pool made it for req
	if len(answers) != 1 || len(answers[0].Partitions) != 1 {
		return 0, fmt.Errorf("broker %d did not answer for the partition", p.Leader)
	}
	answer := answers[0].Partitions[0]
	if answer.ErrorCode != 0 {
		return 0, protocol.Errorf(protocol.ErrorCode(answer.ErrorCode), "refused by broker %d", p.Leader)
	}
	return answer.EndOffset, nil
}
