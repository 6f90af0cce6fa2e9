package api

import (
	"context"
	"log/slog"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// createPartitions answers CreatePartitions (key 37), v0 to v3.
func (a *topicAPI) createPartitions(ctx context.Context, s *Session, req *kmsg.CreatePartitionsRequest) (*kmsg.CreatePartitionsResponse, error) {
	m := a.quotas.mutations(s, req.Version >= createPartitionsKnowsQuota && !req.ValidateOnly)
	forward := func() *kmsg.CreatePartitionsResponse {
		resp, err := decide[*kmsg.CreatePartitionsResponse](ctx, a.forwarder, req.TimeoutMillis, req)
		if err != nil {
			if !req.ValidateOnly {
				m.failed(err)
			}
			resp = kmsg.NewPtrCreatePartitionsResponse()
			failNewPartitions(a.log, resp, req.Topics, err)
		}
		return resp
	}
	resp, refused := without(&req.Topics, forward, func(t kmsg.CreatePartitionsRequestTopic) bool { return m.refuses(t.Topic, int(t.Count)) })
	failNewPartitions(a.log, resp, refused, errMutationQuota)
	throttle(resp, m.settle())
	return resp, nil
}

func failNewPartitions(log *slog.Logger, resp *kmsg.CreatePartitionsResponse, topics []kmsg.CreatePartitionsRequestTopic, err error) {
	code, message := verdict(log, "create partitions", err)
	for _, t := range topics {
		out := kmsg.NewCreatePartitionsResponseTopic()
		out.Topic, out.ErrorCode, out.ErrorMessage = t.Topic, code, message
		resp.Topics = append(resp.Topics, out)
	}
}
