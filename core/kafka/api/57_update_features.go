package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// updateFeatures answers UpdateFeatures (key 57), v0 to v2.
//
//	v1  upgrade types, and validate-only requests
//	v2  no results: all updates are made, or none (KIP-1022)
func (a *controllerAPI) updateFeatures(ctx context.Context, _ *Session, req *kmsg.UpdateFeaturesRequest) (*kmsg.UpdateFeaturesResponse, error) {
	resp, err := decide[*kmsg.UpdateFeaturesResponse](ctx, a.forwarder, req.TimeoutMillis, req)
	if err == nil {
		return resp, nil
	}
	failed := kmsg.NewPtrUpdateFeaturesResponse()
	failed.ErrorCode, failed.ErrorMessage = verdict(a.log, "update features", err)
	return failed, nil
}
