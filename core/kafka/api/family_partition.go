package api

import (
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/replication/replica"
)

// partitionAPI reads the offsets and producers of this broker's partitions, and deletes their records.
type partitionAPI struct {
	self           localBroker
	images         Images
	replicas       *replica.Manager
	log            *slog.Logger
	requestTimeout time.Duration
}

func (a *partitionAPI) entries(p *pipeline) []entry {
	return []entry{
		{kmsg.ListOffsets, 1, 11, clients, handle(p, a.listOffsets)},
		{kmsg.DeleteRecords, 0, 2, clients, handle(p, a.deleteRecords)},
		{kmsg.OffsetForLeaderEpoch, 2, 4, both, handle(p, a.offsetForLeaderEpoch)},
		{kmsg.DescribeProducers, 0, 0, clients, handle(p, a.describeProducers)},
	}
}
