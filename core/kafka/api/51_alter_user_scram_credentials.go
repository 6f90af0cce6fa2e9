package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// alterUserScramCredentials answers AlterUserScramCredentials (key 51, KIP-554), v0.
func (a *securityAPI) alterUserScramCredentials(ctx context.Context, _ *Session, req *kmsg.AlterUserSCRAMCredentialsRequest) (*kmsg.AlterUserSCRAMCredentialsResponse, error) {
	resp, err := decide[*kmsg.AlterUserSCRAMCredentialsResponse](ctx, a.forwarder, 0, req)
	if err == nil {
		return resp, nil
	}
	code, message := verdict(a.log, "alter SCRAM credentials", err)
	return refuseAlterScram(req, code, message), nil
}

func refuseAlterScram(req *kmsg.AlterUserSCRAMCredentialsRequest, code int16, message *string) *kmsg.AlterUserSCRAMCredentialsResponse {
	var users []string
	for _, d := range req.Deletions {
		users = append(users, d.Name)
	}
	for _, u := range req.Upsertions {
		users = append(users, u.Name)
	}
	failed := kmsg.NewPtrAlterUserSCRAMCredentialsResponse()
	for _, user := range distinct(users, func(u *string) string { return *u }) {
		failed.Results = append(failed.Results, kmsg.AlterUserSCRAMCredentialsResponseResult{User: user, ErrorCode: code, ErrorMessage: message})
	}
	return failed
}
