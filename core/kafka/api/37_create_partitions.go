package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// createPartitions answers CreatePartitions (key 37), v0 to v3.
func (a *API) createPartitions(ctx context.Context, s *Session, req *kmsg.CreatePartitionsRequest) (*kmsg.CreatePartitionsResponse, error) {
	m := a.mutations(s, req.Version >= createPartitionsKnowsQuota && !req.ValidateOnly)
	forward := func() *kmsg.CreatePartitionsResponse {
		resp, err := decide[*kmsg.CreatePartitionsResponse](ctx, a, req.TimeoutMillis, req)
		if err != nil {
			if !req.ValidateOnly {
				m.failed(err)
			}
			resp = kmsg.NewPtrCreatePartitionsResponse()
			a.failNewPartitions(resp, req.Topics, err)
		}
		return resp
	}
	resp, refused := without(&req.Topics, forward, func(t kmsg.CreatePartitionsRequestTopic) bool { return m.refuses(t.Topic, int(t.Count)) })
	a.failNewPartitions(resp, refused, errMutationQuota)
	throttle(resp, m.settle())
	return resp, nil
}

func (a *API) failNewPartitions(resp *kmsg.CreatePartitionsResponse, topics []kmsg.CreatePartitionsRequestTopic, err error) {
	code, message := a.verdict("create partitions", err)
	for _, t := range topics {
		out := kmsg.NewCreatePartitionsResponseTopic()
		out.Topic, out.ErrorCode, out.ErrorMessage = t.Topic, code, message
		resp.Topics = append(resp.Topics, out)
	}
}
