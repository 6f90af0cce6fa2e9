package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// electLeaders answers ElectLeaders (key 43), v0 to v2.
//
//	v0  only preferred elections
//	v1  election_type, and an error for the whole request (KIP-460)
func (a *API) electLeaders(ctx context.Context, _ *Session, req *kmsg.ElectLeadersRequest) (*kmsg.ElectLeadersResponse, error) {
	if req.Topics != nil && len(req.Topics) == 0 {
		return kmsg.NewPtrElectLeadersResponse(), nil
	}
	resp, err := decide[*kmsg.ElectLeadersResponse](ctx, a, req.TimeoutMillis, req)
	if err == nil {
		return resp, nil
	}
	code, message := a.verdict("elect leaders", err)
	return refuseElectLeaders(req, code, message), nil
}

func refuseElectLeaders(req *kmsg.ElectLeadersRequest, code int16, message *string) *kmsg.ElectLeadersResponse {
	failed := kmsg.NewPtrElectLeadersResponse()
	failed.ErrorCode = code
	for _, t := range req.Topics {
		out := kmsg.NewElectLeadersResponseTopic()
		out.Topic = t.Topic
		for _, n := range t.Partitions {
			out.Partitions = append(out.Partitions, kmsg.ElectLeadersResponseTopicPartition{Partition: n, ErrorCode: code, ErrorMessage: message})
		}
		failed.Topics = append(failed.Topics, out)
	}
	return failed
}
