package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/coordinator"
	"github.com/quorate/quorate/protocol"
)

func (g *classicGroup) heartbeat(now time.Time, req *kmsg.HeartbeatRequest) protocol.ErrorCode {
	mem, code := g.inGeneration(req.MemberID, req.InstanceID, req.Generation)
	if code != protocol.None {
		return code
	}
	g.touch(now, mem)
	if g.state == preparing {
		return protocol.RebalanceInProgress
	}
	return protocol.None
}

// touch restarts the member's session.
func (g *classicGroup) touch(now time.Time, mem *classicMember) {
	g.touchFor(now, mem, mem.sessionTimeout)
}

func (g *classicGroup) touchFor(now time.Time, mem *classicMember, session time.Duration) {
	if mem.session == nil {
		mem.session = g.timers.New(g.id, func(t *coordinator.Turn) { g.expireSession(t, mem) })
	}
	mem.session.Set(now.Add(session))
}

// expireSession removes a silent member. A member that is waiting for the coordinator's response is
// exempt, unless it is new.
func (g *classicGroup) expireSession(t *coordinator.Turn, mem *classicMember) {
	if g.members[mem.id] != mem || !mem.fresh && (mem.join != nil || mem.sync != nil) {
		return
	}
	g.log.Info("a member's session has expired", "group", g.id, "member", mem.id)
	g.drop(mem, protocol.UnknownMemberID)
	g.afterLeaving(t)
}
