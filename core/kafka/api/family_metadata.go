package api

import (
	"log/slog"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/logratelimit"
)

// metadataAPI describes brokers, topics and leaders.
type metadataAPI struct {
	self       localBroker
	images     Images
	leaders    leaderFunc
	controller Controller
	topics     ConsensusTopics
	auth       *authorizer
	quotas     *throttler
	creator    *topicCreator
	log        *slog.Logger
	quiet      logratelimit.Limiter
}

func (a *metadataAPI) entries(p *pipeline) []entry {
	return []entry{
		{kmsg.Metadata, 0, 13, both, handle(p, a.metadata)},
		{kmsg.DescribeCluster, 0, 2, both, handle(p, a.describeCluster)},
		{kmsg.DescribeTopicPartitions, 0, 0, clients, handle(p, a.describeTopicPartitions)},
	}
}
