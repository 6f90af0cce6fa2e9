package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/coordinator/group"
	"github.com/quorate/quorate/core/coordinator/share"
)

// shareAPI serves the members, records and offsets of share groups.
type shareAPI struct {
	self          localBroker
	images        Images
	leaders       leaderFunc
	groups        *group.Coordinator
	shares        *share.Manager
	shareEnds     share.Ends
	auth          *authorizer
	quotas        *throttler
	maxFetchBytes int
}

func (a *shareAPI) entries(p *pipeline) []entry {
	return []entry{
		{kmsg.ShareGroupHeartbeat, 1, 1, clients, handle(p, a.shareGroupHeartbeat)},
		{kmsg.ShareGroupDescribe, 1, 1, clients, handle(p, a.shareGroupDescribe)},
		{kmsg.ShareFetch, 1, 2, clients, a.beginShareFetch},
		{kmsg.ShareAcknowledge, 1, 2, clients, a.beginShareAcknowledge},
		{kmsg.DescribeShareGroupOffsets, 0, 1, clients, handle(p, a.describeShareGroupOffsets)},
		{kmsg.AlterShareGroupOffsets, 0, 0, clients, handle(p, a.alterShareGroupOffsets)},
		{kmsg.DeleteShareGroupOffsets, 0, 0, clients, handle(p, a.deleteShareGroupOffsets)},
	}
}
