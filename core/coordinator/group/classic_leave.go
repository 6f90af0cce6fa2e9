package group

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/coordinator"
	"github.com/quorate/quorate/protocol"
)

// leave answers from memory: nothing is written until the remaining members have rebalanced.
func (g *classicGroup) leave(t *coordinator.Turn, members []kmsg.LeaveGroupRequestMember, r coordinator.Reply[[]protocol.ErrorCode]) {
	codes := make([]protocol.ErrorCode, len(members))
	for i, lm := range members {
		codes[i] = g.leaveOne(lm.MemberID, lm.InstanceID)
	}
	if slices.Contains(codes, protocol.None) {
		g.afterLeaving(t)
	}
	r.Send(codes)
}

// leaveOne removes a member. An administrator names a static member by instance id
// alone.
func (g *classicGroup) leaveOne(id string, instance *string) protocol.ErrorCode {
	if id == "" && instance != nil {
		id = g.instances[*instance]
	}
	if g.dropPending(id) {
		return protocol.None
	}
	mem, code := g.check(id, instance)
	if code != protocol.None {
		return code
	}
	g.log.Info("a member has left", "group", g.id, "member", mem.id)
	g.drop(mem, protocol.UnknownMemberID)
	return protocol.None
}

// afterLeaving moves the group on after members have left.
func (g *classicGroup) afterLeaving(t *coordinator.Turn) {
	switch g.state {
	case stable, completing:
		g.prepare(t)
	case preparing:
		g.completeIfJoined(t)
	case empty, dead:
	}
	g.groups.forgetUnused(g.id)
}
