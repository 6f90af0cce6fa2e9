package api

import (
	"context"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/coordinator/group"
	"github.com/quorate/quorate/core/coordinator/txn"
)

// InternalTopic holds the settings that an internal topic is created with.
type InternalTopic struct {
	Partitions        int32
	ReplicationFactor int16
	MinISR            int // 0: the default for ordinary topics
	SegmentBytes      int
}

// isInternal reports whether topic is an internal topic.
func isInternal(topic string) bool { return topic == group.OffsetsTopic || topic == txn.StateTopic }

// newTopic describes an automatically created topic: the broker's defaults, or the required
// settings for an internal topic.
func (a *API) newTopic(name string) kmsg.CreateTopicsRequestTopic {
	t := kmsg.NewCreateTopicsRequestTopic()
	t.Topic = name
	t.NumPartitions, t.ReplicationFactor = -1, -1
	switch name {
	case group.OffsetsTopic:
		t.NumPartitions = a.cfg.OffsetsPartitions
		t.ReplicationFactor = a.cfg.OffsetsReplicationFactor
		t.Configs = []kmsg.CreateTopicsRequestTopicConfig{
			{Name: "cleanup.policy", Value: new("compact")},
			{Name: "segment.bytes", Value: new("104857600")},
			{Name: "compression.type", Value: new("producer")},
		}
	case txn.StateTopic:
		own := a.cfg.Transactions
		t.NumPartitions, t.ReplicationFactor = own.Partitions, own.ReplicationFactor
		t.Configs = []kmsg.CreateTopicsRequestTopicConfig{
			{Name: "cleanup.policy", Value: new("compact")},
			{Name: "segment.bytes", Value: new(strconv.Itoa(own.SegmentBytes))},
			{Name: "compression.type", Value: new("uncompressed")},
			{Name: "unclean.leader.election.enable", Value: new("false")},
		}
		if own.MinISR > 0 {
			t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: "min.insync.replicas", Value: new(strconv.Itoa(own.MinISR))})
		}
	}
	return t
}

// ensureInternal creates an internal topic if it is missing, on the first request that needs it.
func (a *API) ensureInternal(ctx context.Context, name string) {
	if _, ok := a.images.Current().Topic(name); ok {
		return
	}
	if _, err := a.createMissing(ctx, []kmsg.CreateTopicsRequestTopic{a.newTopic(name)}); err != nil {
		a.log.Warn("cannot create internal topic", "topic", name, "error", err)
	}
}
