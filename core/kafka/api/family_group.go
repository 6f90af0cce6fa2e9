package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/coordinator/group"
)

// groupAPI passes the requests of consumer groups to their coordinator.
type groupAPI struct {
	images Images
	groups *group.Coordinator
	auth   *authorizer
}

func (a *groupAPI) entries(p *pipeline) []entry {
	return []entry{
		{kmsg.OffsetCommit, 2, 10, clients, handle(p, a.offsetCommit)},
		{kmsg.OffsetFetch, 1, 10, clients, handle(p, a.offsetFetch)},
		{kmsg.JoinGroup, 0, 9, clients, handle(p, a.joinGroup)},
		{kmsg.Heartbeat, 0, 4, clients, handle(p, a.heartbeat)},
		{kmsg.LeaveGroup, 0, 5, clients, handle(p, a.leaveGroup)},
		{kmsg.SyncGroup, 0, 5, clients, handle(p, a.syncGroup)},
		{kmsg.DescribeGroups, 0, 6, clients, handle(p, a.describeGroups)},
		{kmsg.ListGroups, 0, 5, clients, handle(p, a.listGroups)},
		{kmsg.DeleteGroups, 0, 3, clients, handle(p, a.deleteGroups)},
		{kmsg.OffsetDelete, 0, 0, clients, handle(p, a.offsetDelete)},
		{kmsg.ConsumerGroupHeartbeat, 0, 1, clients, handle(p, a.consumerGroupHeartbeat)},
		{kmsg.ConsumerGroupDescribe, 0, 1, clients, handle(p, a.consumerGroupDescribe)},
	}
}
