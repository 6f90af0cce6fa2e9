package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// shareGroupDescribe answers ShareGroupDescribe (key 77), v1.
func (a *shareAPI) shareGroupDescribe(ctx context.Context, s *Session, req *kmsg.ShareGroupDescribeRequest) (*kmsg.ShareGroupDescribeResponse, error) {
	resp := a.groups.ShareGroupDescribe(ctx, req)
	c := a.auth.access(s, a.images.Current())
	for i := range resp.Groups {
		g := &resp.Groups[i]
		g.AuthorizedOperations = c.operations(req.IncludeAuthorizedOperations && g.ErrorCode == 0, groupNamed(g.GroupID))
	}
	return resp, nil
}
