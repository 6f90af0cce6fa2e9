package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/coordinator/group"
)

// shareGroupHeartbeat answers ShareGroupHeartbeat (key 76), v1.
func (a *shareAPI) shareGroupHeartbeat(ctx context.Context, s *Session, req *kmsg.ShareGroupHeartbeatRequest) (*kmsg.ShareGroupHeartbeatResponse, error) {
	return a.groups.ShareGroupHeartbeat(ctx, req, group.ClientInfo{ID: s.ClientID, Host: s.Host, Principal: s.Principal}), nil
}
