package group

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/coordinator"
	"github.com/quorate/quorate/protocol"
)

// replaceStatic gives the place of a static member to its next incarnation, with a new member id;
// any client that still uses the old id is fenced (KIP-345). A stable group continues unchanged if
// the newcomer does not change the chosen protocol.
func (g *classicGroup) replaceStatic(t *coordinator.Turn, old *classicMember, id string, req *kmsg.JoinGroupRequest, client ClientInfo, reply *joinReply) {
	successor := &classicMember{
		id:         id,
		instance:   old.instance,
		assignment: old.assignment,
		order:      old.order,
	}
	successor.update(req, client)
	if g.state == stable && g.chooseWith(old, successor) == g.protocol {
		g.replaceWithoutRebalance(t, old, successor, reply)
		return
	}
	g.succeed(old, successor)
	successor.join = reply
	g.touch(t.Now, successor)
	g.rebalance(t)
}

// chooseWith is like choose, but as if successor were in old's place.
func (g *classicGroup) chooseWith(old, successor *classicMember) string {
	delete(g.members, old.id)
	g.members[successor.id] = successor
	chosen := g.choose()
	delete(g.members, successor.id)
	g.members[old.id] = old
	return chosen
}

// succeed puts successor in old's place, including as leader.
func (g *classicGroup) succeed(old, successor *classicMember) {
	led := g.leader == old.id
	g.drop(old, protocol.FencedInstanceID)
	g.members[successor.id] = successor
	g.instances[*successor.instance] = successor.id
	if led {
		g.leader = successor.id
	}
}

// replaceWithoutRebalance writes the group with successor in old's place; the in-memory state
// follows the log.
func (g *classicGroup) replaceWithoutRebalance(t *coordinator.Turn, old, successor *classicMember, reply *joinReply) {
	oldLeader := g.leader
	v := g.record(t.Date, g.assignments())
	v.CurrentStateTimestamp = g.since.UnixMilli()
	for i := range v.Members {
		if v.Members[i].MemberID == old.id {
			v.Members[i] = successorRecord(v.Members[i], g, successor)
		}
	}
	if oldLeader == old.id {
		v.Leader = new(successor.id)
	}
	t.Write(classicKey(g.id), v.AppendTo(nil))
	var welcome *kmsg.JoinGroupResponse
	t.OnApplied(func(err error) {
		if err != nil {
			return
		}
		g.members[successor.id] = successor // has all of the member's protocols; the record has only one
		g.touch(t.Now, successor)
		welcome = staticRejoinResponse(g, successor, oldLeader, reply)
		g.log.Info("a static member has rejoined", "group", g.id, "member", successor.id)
	})
	t.OnCommitted(func(err error) {
		if err != nil {
			reply.fail(successor.id, groupCode(err))
			return
		}
		reply.to.Send(welcome)
	})
}

func successorRecord(rm kmsg.GroupMetadataValueMember, g *classicGroup, successor *classicMember) kmsg.GroupMetadataValueMember {
	rm.MemberID, rm.ClientID, rm.ClientHost = successor.id, successor.clientID, successor.clientHost
	rm.RebalanceTimeoutMillis = int32(successor.rebalanceTimeout.Milliseconds())
	rm.SessionTimeoutMillis = int32(successor.sessionTimeout.Milliseconds())
	rm.Subscription = successor.metadata(g.protocol)
	return rm
}

// staticRejoinResponse answers a static member's return without a rebalance. A returning leader
// must not assign again. If the client is too old to be told that, the response names its
// previous member id as the leader.
func staticRejoinResponse(g *classicGroup, successor *classicMember, oldLeader string, reply *joinReply) *kmsg.JoinGroupResponse {
	leads := g.leader == successor.id
	if reply.version < joinSkipsAssignment {
		resp := reply.current(g, successor, false)
		resp.LeaderID = oldLeader
		return resp
	}
	resp := reply.current(g, successor, leads)
	resp.SkipAssignment = leads
	return resp
}
