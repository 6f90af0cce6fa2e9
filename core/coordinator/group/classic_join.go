package group

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/coordinator"
	"github.com/quorate/quorate/protocol"
)

// The API versions at which the classic protocol changed.
const (
	joinNeedsMemberID   = 4 // a new member is first given its id (KIP-394)
	joinSkipsAssignment = 9 // the leader can be told not to assign (KIP-814)
	syncChecksProtocol  = 5
	leaveManyMembers    = 3
)

func (g *classicGroup) join(t *coordinator.Turn, req *kmsg.JoinGroupRequest, client ClientInfo, reply *joinReply) {
	switch {
	case !g.hasRoom(req.MemberID), g.bytesWithout(req.MemberID)+protocolBytes(req) > g.cfg.MaxGroupBytes:
		reply.fail("", protocol.GroupMaxSizeReached)
	case !g.compatible(req):
		reply.fail(req.MemberID, protocol.InconsistentGroupProtocol)
	case req.MemberID == "":
		g.joinNew(t, req, client, reply)
	default:
		g.joinKnown(t, req, client, reply)
	}
	g.groups.forgetUnused(g.id)
}

// hasRoom reports whether a member may join. Pending members, which only have an id, count too;
// otherwise their number would be unbounded.
func (g *classicGroup) hasRoom(id string) bool {
	mem := g.members[id]
	switch {
	case mem != nil && (g.state != preparing || mem.join != nil):
		return true
	case g.state == preparing: // members that do not rejoin make room
		return g.joining()+len(g.pending) < g.cfg.MaxGroupSize || g.pending[id] != nil && g.joining() < g.cfg.MaxGroupSize
	case g.pending[id] != nil:
		return len(g.members) < g.cfg.MaxGroupSize
	default:
		return len(g.members)+len(g.pending) < g.cfg.MaxGroupSize
	}
}

// joinNew admits a member that has no id.
func (g *classicGroup) joinNew(t *coordinator.Turn, req *kmsg.JoinGroupRequest, client ClientInfo, reply *joinReply) {
	id := newMemberID(client, req.InstanceID)
	if req.InstanceID != nil {
		if old := g.members[g.instances[*req.InstanceID]]; old != nil {
			g.replaceStatic(t, old, id, req, client, reply)
			return
		}
	}
	if req.InstanceID != nil || req.Version < joinNeedsMemberID {
		g.addMember(t, id, req, client, reply)
		return
	}
	session, _ := timeoutsOf(req.SessionTimeoutMillis, req.RebalanceTimeoutMillis)
	timer := g.timers.New(g.id, func(t *coordinator.Turn) {
		delete(g.pending, id)
		if g.state == preparing {
			g.completeIfJoined(t)
		}
		g.groups.forgetUnused(g.id)
	})
	timer.Set(t.Now.Add(session))
	g.pending[id] = timer
	reply.fail(id, protocol.MemberIDRequired)
}

// dropPending withdraws a member id that was issued. It reports whether the id was pending.
func (g *classicGroup) dropPending(id string) bool {
	timer, ok := g.pending[id]
	if ok {
		timer.Stop()
		delete(g.pending, id)
	}
	return ok
}

// joinKnown admits a member that was given an id, or that is in the group.
func (g *classicGroup) joinKnown(t *coordinator.Turn, req *kmsg.JoinGroupRequest, client ClientInfo, reply *joinReply) {
	if req.InstanceID == nil && g.dropPending(req.MemberID) {
		g.addMember(t, req.MemberID, req, client, reply)
		return
	}
	mem, code := g.check(req.MemberID, req.InstanceID)
	if code != protocol.None {
		reply.fail(req.MemberID, code)
		return
	}
	g.rejoin(t, mem, req, client, reply)
}

// rejoin begins a rebalance if the member has new information for the group. Otherwise its last
// response was lost, and is sent again.
func (g *classicGroup) rejoin(t *coordinator.Turn, mem *classicMember, req *kmsg.JoinGroupRequest, client ClientInfo, reply *joinReply) {
	leads := mem.id == g.leader
	switch {
	case g.state == completing && mem.matches(req):
		reply.to.Send(reply.current(g, mem, leads))
	case g.state == stable && !leads && mem.matches(req):
		reply.to.SendCommitted(t, reply.current(g, mem, false))
	case g.state == empty:
		reply.fail(mem.id, protocol.UnknownMemberID)
	default:
		mem.update(req, client)
		mem.failJoin(protocol.RebalanceInProgress) // an older request from the same member
		mem.join = reply
		g.rebalance(t)
	}
}

func (g *classicGroup) addMember(t *coordinator.Turn, id string, req *kmsg.JoinGroupRequest, client ClientInfo, reply *joinReply) {
	mem := &classicMember{id: id, instance: req.InstanceID, fresh: true, join: reply}
	mem.update(req, client)
	if len(g.members) == 0 {
		g.protocolType = req.ProtocolType
	}
	g.add(mem)
	g.extend = g.extend || g.state == preparing && g.previous == empty
	g.touchFor(t.Now, mem, g.cfg.NewMemberJoinTimeout)
	g.rebalance(t)
}
