package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// deleteACLs answers DeleteAcls (key 31), v1 to v3.
func (a *securityAPI) deleteACLs(ctx context.Context, _ *Session, req *kmsg.DeleteACLsRequest) (*kmsg.DeleteACLsResponse, error) {
	if !a.auth.policy().Enabled {
		return refuseDeleteACLs(req, int16(errNoAuthorizer.Code), &errNoAuthorizer.Message), nil
	}
	resp, err := decide[*kmsg.DeleteACLsResponse](ctx, a.forwarder, 0, req)
	if err == nil {
		return resp, nil
	}
	code, message := verdict(a.log, "delete ACLs", err)
	return refuseDeleteACLs(req, code, message), nil
}

func refuseDeleteACLs(req *kmsg.DeleteACLsRequest, code int16, message *string) *kmsg.DeleteACLsResponse {
	resp := kmsg.NewPtrDeleteACLsResponse()
	for range req.Filters {
		resp.Results = append(resp.Results, kmsg.DeleteACLsResponseResult{ErrorCode: code, ErrorMessage: message})
	}
	return resp
}
