package group

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/coordinator"
	"github.com/quorate/quorate/protocol"
)

// ListGroups answers ListGroups (key 16), v0 to v5: the groups of every partition
// that this broker leads. A client asks all brokers.
//
//	v4  a filter by state (KIP-518)
//	v5  a filter by type (KIP-848)
func (c *Coordinator) ListGroups(ctx context.Context, req *kmsg.ListGroupsRequest) *kmsg.ListGroupsResponse {
	resp := kmsg.NewPtrListGroupsResponse()
	resp.Version = req.Version
	for _, p := range c.shards.Partitions() {
		groups, err := coordinator.Do(ctx, c.shards, p, "", func(m *machine, _ *coordinator.Turn, r coordinator.Reply[[]kmsg.ListGroupsResponseGroup]) {
			r.Send(m.groups.list(req.StatesFilter, req.TypesFilter))
		})
		switch code := protocol.CodeOf(err); code {
		case protocol.None:
			resp.Groups = append(resp.Groups, groups...)
		case protocol.NotCoordinator: // another broker lists them
		default:
			resp.ErrorCode = int16(c.codeOf(err))
		}
	}
	return resp
}

// DescribeGroups answers DescribeGroups (key 15), v0 to v6. An unknown group is described as dead,
// and so is any group that is not classic: each other kind has its own API.
//
//	v6  GROUP_ID_NOT_FOUND (KIP-1043), except for consumer groups: programs that use kadm would then not show their
//	    offsets
func (c *Coordinator) DescribeGroups(ctx context.Context, req *kmsg.DescribeGroupsRequest) *kmsg.DescribeGroupsResponse {
	resp := kmsg.NewPtrDescribeGroupsResponse()
	resp.Version = req.Version
	for _, id := range req.Groups {
		g, err := on(ctx, c, id, func(m *machine, t *coordinator.Turn, r coordinator.Reply[kmsg.DescribeGroupsResponseGroup]) {
			dg := kmsg.NewDescribeGroupsResponseGroup()
			dg.Group, dg.State = id, dead.String()
			switch g := m.groups.find(id).(type) {
			case *classicGroup:
				dg = g.describe()
			case *consumerGroup:
			default:
				if req.Version >= 6 {
					dg.ErrorCode, dg.ErrorMessage = int16(protocol.GroupIDNotFound), new("there is no classic group with this id")
				}
			}
			r.SendCommitted(t, dg)
		})
		if err != nil {
			g = kmsg.NewDescribeGroupsResponseGroup()
			g.Group, g.ErrorCode = id, int16(c.codeOf(err))
		}
		resp.Groups = append(resp.Groups, g)
	}
	return resp
}

// DeleteGroups answers DeleteGroups (key 42), v0 to v3. It deletes empty groups and
// their offsets.
func (c *Coordinator) DeleteGroups(ctx context.Context, req *kmsg.DeleteGroupsRequest) *kmsg.DeleteGroupsResponse {
	resp := kmsg.NewPtrDeleteGroupsResponse()
	resp.Version = req.Version
	for _, id := range req.Groups {
		g := kmsg.NewDeleteGroupsResponseGroup()
		g.Group, g.ErrorCode = id, int16(c.deleteGroup(ctx, id))
		resp.Groups = append(resp.Groups, g)
	}
	return resp
}

// removal is the result of one turn of a deletion.
type removal struct {
	code protocol.ErrorCode
	more bool
}

func (c *Coordinator) deleteGroup(ctx context.Context, id string) protocol.ErrorCode {
	for {
		done, err := on(ctx, c, id, func(m *machine, t *coordinator.Turn, r coordinator.Reply[removal]) {
			code, more := m.remove(t, id)
			r.SendCommitted(t, removal{code: code, more: more})
		})
		switch {
		case err != nil:
			return c.codeOf(err)
		case !done.more:
			return done.code
		}
	}
}
