package api

import (
	"log/slog"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// topicAPI administers topics and the replicas and leaders of their partitions.
type topicAPI struct {
	images    Images
	quotas    *throttler
	forwarder *forwarder
	log       *slog.Logger
}

func (a *topicAPI) entries(p *pipeline) []entry {
	return []entry{
		{kmsg.CreateTopics, 2, 7, clients, handle(p, a.createTopics)},
		{kmsg.DeleteTopics, 1, 6, clients, handle(p, a.deleteTopics)},
		{kmsg.CreatePartitions, 0, 3, clients, handle(p, a.createPartitions)},
		{kmsg.ElectLeaders, 0, 2, clients, handle(p, a.electLeaders)},
		{kmsg.AlterPartitionAssignments, 0, 1, clients, handle(p, a.alterPartitionReassignments)},
		{kmsg.ListPartitionReassignments, 0, 0, clients, handle(p, a.listPartitionReassignments)},
	}
}
