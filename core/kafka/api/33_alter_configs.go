package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// alterConfigs answers AlterConfigs (key 33), v0 to v2: the whole configuration
// of each resource is replaced.
func (a *configAPI) alterConfigs(ctx context.Context, s *Session, req *kmsg.AlterConfigsRequest) (*kmsg.AlterConfigsResponse, error) {
	var resp *kmsg.AlterConfigsResponse
	err := a.checkAccessChanges(s, accessChanges(req))
	if err == nil {
		resp, err = decide[*kmsg.AlterConfigsResponse](ctx, a.forwarder, 0, req)
	}
	if err == nil {
		return resp, nil
	}
	failed := kmsg.NewPtrAlterConfigsResponse()
	code, message := verdict(a.log, "alter configs", err)
	for _, r := range req.Resources {
		out := kmsg.NewAlterConfigsResponseResource()
		out.ResourceType, out.ResourceName, out.ErrorCode, out.ErrorMessage = r.ResourceType, r.ResourceName, code, message
		failed.Resources = append(failed.Resources, out)
	}
	return failed, nil
}
