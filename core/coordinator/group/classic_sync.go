package group

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/coordinator"
	"github.com/quorate/quorate/protocol"
)

// sync delivers the leader's assignment, or fetches a member's share of it.
func (g *classicGroup) sync(t *coordinator.Turn, req *kmsg.SyncGroupRequest, reply *syncReply) {
	mem, code := g.checkSync(req)
	if code != protocol.None {
		reply.fail(code)
		return
	}
	delete(g.unsynced, mem.id)
	if len(g.unsynced) == 0 {
		g.syncDeadline.Stop()
	}
	if g.state == stable {
		g.touch(t.Now, mem)
		reply.to.SendCommitted(t, reply.assigned(g, mem))
		return
	}
	mem.failSync(protocol.RebalanceInProgress) // an older request from the same member
	mem.sync = reply
	if mem.id == g.leader {
		g.assign(t, req)
	}
}

func (g *classicGroup) checkSync(req *kmsg.SyncGroupRequest) (*classicMember, protocol.ErrorCode) {
	mem, code := g.inGeneration(req.MemberID, req.InstanceID, req.Generation)
	switch {
	case code != protocol.None:
		return nil, code
	case req.Version >= syncChecksProtocol && (differs(req.ProtocolType, g.protocolType) || differs(req.Protocol, g.protocol)):
		return nil, protocol.InconsistentGroupProtocol
	case g.state == preparing:
		return nil, protocol.RebalanceInProgress
	case g.state == empty:
		return nil, protocol.UnknownMemberID
	}
	return mem, protocol.None
}

// differs reports whether a client sent a value that differs from the actual value.
func differs(named *string, is string) bool { return named != nil && *named != is }

// assign writes the leader's assignment into the log. The group is stable as soon
// as the record is there; the members receive it when it is committed.
func (g *classicGroup) assign(t *coordinator.Turn, req *kmsg.SyncGroupRequest) {
	assignments := make(map[string][]byte, len(req.GroupAssignment))
	for _, a := range req.GroupAssignment {
		assignments[a.MemberID] = slices.Clone(a.MemberAssignment)
	}
	v := g.record(t.Date, assignments)
	t.Write(classicKey(g.id), v.AppendTo(nil))
	var answer []func(error)
	t.OnApplied(func(err error) {
		if err != nil {
			g.log.Warn("a group's assignment could not be written", "group", g.id, "generation", g.generation, "error", err)
			g.abandonSync(t.Now, groupCode(err))
			g.prepare(t)
			return
		}
		for _, mem := range g.inOrder() {
			if mem.sync != nil {
				answer = append(answer, assignedOrFailed(mem.sync, mem.sync.assigned(g, mem)))
				mem.sync = nil
				g.touch(t.Now, mem)
			}
		}
	})
	t.OnCommitted(func(err error) {
		for _, f := range answer {
			f(err)
		}
	})
}

func assignedOrFailed(r *syncReply, resp *kmsg.SyncGroupResponse) func(error) {
	return func(err error) {
		if err != nil {
			r.fail(groupCode(err))
			return
		}
		r.to.Send(resp)
	}
}
