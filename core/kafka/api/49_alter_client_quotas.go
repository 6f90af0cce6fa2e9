package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// alterClientQuotas answers AlterClientQuotas (key 49, KIP-546), v0 and v1.
func (a *securityAPI) alterClientQuotas(ctx context.Context, _ *Session, req *kmsg.AlterClientQuotasRequest) (*kmsg.AlterClientQuotasResponse, error) {
	resp, err := decide[*kmsg.AlterClientQuotasResponse](ctx, a.forwarder, 0, req)
	if err == nil {
		return resp, nil
	}
	code, message := verdict(a.log, "alter client quotas", err)
	return refuseAlterQuotas(req, code, message), nil
}

func refuseAlterQuotas(req *kmsg.AlterClientQuotasRequest, code int16, message *string) *kmsg.AlterClientQuotasResponse {
	resp := kmsg.NewPtrAlterClientQuotasResponse()
	for _, entry := range req.Entries {
		out := kmsg.AlterClientQuotasResponseEntry{ErrorCode: code, ErrorMessage: message}
		for _, part := range entry.Entity {
			out.Entity = append(out.Entity, kmsg.AlterClientQuotasResponseEntryEntity{Type: part.Type, Name: part.Name})
		}
		resp.Entries = append(resp.Entries, out)
	}
	return resp
}
