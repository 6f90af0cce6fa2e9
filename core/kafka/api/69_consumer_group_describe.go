package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// consumerGroupDescribe answers ConsumerGroupDescribe (key 69), v0 to v1.
func (a *groupAPI) consumerGroupDescribe(ctx context.Context, s *Session, req *kmsg.ConsumerGroupDescribeRequest) (*kmsg.ConsumerGroupDescribeResponse, error) {
	resp := a.groups.ConsumerGroupDescribe(ctx, req)
	c := a.auth.access(s, a.images.Current())
	for i := range resp.Groups {
		g := &resp.Groups[i]
		g.AuthorizedOperations = c.operations(req.IncludeAuthorizedOperations && g.ErrorCode == 0, groupNamed(g.Group))
	}
	return resp, nil
}
