package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

// describeUserScramCredentials answers DescribeUserScramCredentials (key 50, KIP-554), v0, with the
// mechanisms and iterations of the named users, or of all users if none is named.
func (a *securityAPI) describeUserScramCredentials(_ context.Context, _ *Session, req *kmsg.DescribeUserSCRAMCredentialsRequest) (*kmsg.DescribeUserSCRAMCredentialsResponse, error) {
	img := a.images.Current()
	var users []string
	times := map[string]int{}
	for _, u := range req.Users {
		times[u.Name]++
		if times[u.Name] == 1 {
			users = append(users, u.Name)
		}
	}
	if len(users) == 0 {
		users = img.ScramUsers()
	}
	resp := kmsg.NewPtrDescribeUserSCRAMCredentialsResponse()
	for _, user := range users {
		out := kmsg.DescribeUserSCRAMCredentialsResponseResult{User: user}
		if times[user] > 1 {
			out.ErrorCode, out.ErrorMessage = int16(protocol.DuplicateResource), new("the request names the user twice")
		} else if out.CredentialInfos = credentialsOf(img, user); out.CredentialInfos == nil {
			out.ErrorCode, out.ErrorMessage = int16(protocol.ResourceNotFound), new("the user has no SCRAM credential")
		}
		resp.Results = append(resp.Results, out)
	}
	return resp, nil
}

func credentialsOf(img *metadata.Image, user string) (infos []kmsg.DescribeUserSCRAMCredentialsResponseResultCredentialInfo) {
	for _, m := range metadata.ScramMechanisms {
		if c, ok := img.ScramCredential(user, m); ok {
			infos = append(infos, kmsg.DescribeUserSCRAMCredentialsResponseResultCredentialInfo{Mechanism: int8(m), Iterations: c.Iterations})
		}
	}
	return infos
}
