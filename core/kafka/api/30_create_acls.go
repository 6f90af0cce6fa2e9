package api

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// createACLs answers CreateAcls (key 30), v1 to v3.
func (a *securityAPI) createACLs(ctx context.Context, _ *Session, req *kmsg.CreateACLsRequest) (*kmsg.CreateACLsResponse, error) {
	if !a.auth.policy().Enabled {
		return refuseCreateACLs(req, int16(errNoAuthorizer.Code), &errNoAuthorizer.Message), nil
	}
	resp, err := decide[*kmsg.CreateACLsResponse](ctx, a.forwarder, 0, req)
	if err == nil {
		a.warnOfSuperUsers(req, resp)
		return resp, nil
	}
	code, message := verdict(a.log, "create ACLs", err)
	return refuseCreateACLs(req, code, message), nil
}

// warnOfSuperUsers logs the first new deny rule that names a super user. Such a rule is not refused,
// because it takes effect once the user is removed from super.users, which is done node by node.
func (a *securityAPI) warnOfSuperUsers(req *kmsg.CreateACLsRequest, resp *kmsg.CreateACLsResponse) {
	for i, c := range req.Creations[:min(len(req.Creations), len(resp.Results))] {
		if c.PermissionType == kmsg.ACLPermissionTypeDeny && resp.Results[i].ErrorCode == 0 && slices.Contains(a.auth.policy().SuperUsers, c.Principal) {
			a.log.Warn("deny rule has no effect while its principal is in super.users", "principal", c.Principal)
			return
		}
	}
}

func refuseCreateACLs(req *kmsg.CreateACLsRequest, code int16, message *string) *kmsg.CreateACLsResponse {
	resp := kmsg.NewPtrCreateACLsResponse()
	for range req.Creations {
		resp.Results = append(resp.Results, kmsg.CreateACLsResponseResult{ErrorCode: code, ErrorMessage: message})
	}
	return resp
}
