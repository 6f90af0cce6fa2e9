package group

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol"
)

// noGeneration is the generation in the response to a JoinGroup that failed.
const noGeneration = -1

func newJoinResponse(version int16, memberID string, code protocol.ErrorCode) *kmsg.JoinGroupResponse {
	resp := kmsg.NewPtrJoinGroupResponse()
	resp.Version, resp.Generation, resp.MemberID, resp.ErrorCode = version, noGeneration, memberID, int16(code)
	return resp
}

// fail answers a JoinGroup with an error.
func (r *joinReply) fail(memberID string, code protocol.ErrorCode) {
	r.to.Send(newJoinResponse(r.version, memberID, code))
}

// current returns a member's JoinGroup response for the group's generation. Only the leader of a
// rebalance receives the member list, and must then compute the assignment.
func (r *joinReply) current(g *classicGroup, m *classicMember, withMembers bool) *kmsg.JoinGroupResponse {
	resp := newJoinResponse(r.version, m.id, protocol.None)
	resp.Generation = g.generation
	resp.ProtocolType = new(g.protocolType)
	resp.Protocol = new(g.protocol)
	resp.LeaderID = g.leader
	if withMembers {
		resp.Members = g.describeForLeader()
	}
	return resp
}

func (g *classicGroup) describeForLeader() []kmsg.JoinGroupResponseMember {
	members := make([]kmsg.JoinGroupResponseMember, 0, len(g.members))
	for _, m := range g.inOrder() {
		rm := kmsg.NewJoinGroupResponseMember()
		rm.MemberID = m.id
		rm.InstanceID = m.instance
		rm.ProtocolMetadata = m.metadata(g.protocol)
		members = append(members, rm)
	}
	return members
}

func newSyncResponse(version int16, code protocol.ErrorCode) *kmsg.SyncGroupResponse {
	resp := kmsg.NewPtrSyncGroupResponse()
	resp.Version, resp.ErrorCode = version, int16(code)
	return resp
}

// fail answers a SyncGroup with an error.
func (r *syncReply) fail(code protocol.ErrorCode) { r.to.Send(newSyncResponse(r.version, code)) }

// assigned returns a member's assignment in the group's generation.
func (r *syncReply) assigned(g *classicGroup, m *classicMember) *kmsg.SyncGroupResponse {
	resp := newSyncResponse(r.version, protocol.None)
	resp.ProtocolType = new(g.protocolType)
	resp.Protocol = new(g.protocol)
	resp.MemberAssignment = m.assignment
	return resp
}

// failJoin answers the member's JoinGroup, if one is pending.
func (m *classicMember) failJoin(code protocol.ErrorCode) {
	if m.join != nil {
		m.join.fail(m.id, code)
		m.join = nil
	}
}

// failSync answers the member's SyncGroup, if one is pending.
func (m *classicMember) failSync(code protocol.ErrorCode) {
	if m.sync != nil {
		m.sync.fail(code)
		m.sync = nil
	}
}
