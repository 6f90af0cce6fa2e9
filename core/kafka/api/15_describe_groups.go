package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// describeGroups answers DescribeGroups (key 15), v0 to v6.
func (a *groupAPI) describeGroups(ctx context.Context, s *Session, req *kmsg.DescribeGroupsRequest) (*kmsg.DescribeGroupsResponse, error) {
	resp := a.groups.DescribeGroups(ctx, req)
	c := a.auth.access(s, a.images.Current())
	for i := range resp.Groups {
		g := &resp.Groups[i]
		g.AuthorizedOperations = c.operations(req.IncludeAuthorizedOperations && g.ErrorCode == 0, groupNamed(g.Group))
	}
	return resp, nil
}
