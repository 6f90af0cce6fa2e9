package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// createACLs answers CreateAcls (key 30), v1 to v3.
func (a *API) createACLs(ctx context.Context, _ *Session, req *kmsg.CreateACLsRequest) (*kmsg.CreateACLsResponse, error) {
	if !a.cfg.Authorization.Enabled {
		return refuseCreateACLs(req, int16(errNoAuthorizer.Code), &errNoAuthorizer.Message), nil
	}
	resp, err := decide[*kmsg.CreateACLsResponse](ctx, a, 0, req)
	if err == nil {
		return resp, nil
	}
	code, message := a.verdict("create ACLs", err)
	return refuseCreateACLs(req, code, message), nil
}

func refuseCreateACLs(req *kmsg.CreateACLsRequest, code int16, message *string) *kmsg.CreateACLsResponse {
	resp := kmsg.NewPtrCreateACLsResponse()
	for range req.Creations {
		resp.Results = append(resp.Results, kmsg.CreateACLsResponseResult{ErrorCode: code, ErrorMessage: message})
	}
	return resp
}
