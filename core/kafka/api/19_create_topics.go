package api

import (
	"context"
	"log/slog"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// createTopics answers CreateTopics (key 19), v2 to v7.
//
// Any broker accepts it; the active controller decides (KIP-590). The response
// waits until this broker's own image has the topics, so that a Metadata request
// right after it finds them here.
//
//	v4  -1 for partitions and replicas means the broker's default (KIP-464)
//	v5  the configuration in the response (KIP-525)
//	v7  topic ids in the response (KIP-516)
func (a *topicAPI) createTopics(ctx context.Context, s *Session, req *kmsg.CreateTopicsRequest) (*kmsg.CreateTopicsResponse, error) {
	m := a.quotas.mutations(s, req.Version >= createTopicsKnowsQuota && !req.ValidateOnly)
	forward := func() *kmsg.CreateTopicsResponse {
		resp, err := decide[*kmsg.CreateTopicsResponse](ctx, a.forwarder, req.TimeoutMillis, req)
		if err != nil {
			if !req.ValidateOnly {
				m.failed(err)
			}
			resp = kmsg.NewPtrCreateTopicsResponse()
			failCreations(a.log, resp, req.Topics, err)
		}
		return resp
	}
	resp, refused := without(&req.Topics, forward, m.refusesNew)
	failCreations(a.log, resp, refused, errMutationQuota)
	throttle(resp, m.settle())
	return resp, nil
}

func failCreations(log *slog.Logger, resp *kmsg.CreateTopicsResponse, topics []kmsg.CreateTopicsRequestTopic, err error) {
	code, message := verdict(log, "create topics", err)
	for _, t := range topics {
		out := kmsg.NewCreateTopicsResponseTopic()
		out.Topic, out.ErrorCode, out.ErrorMessage = t.Topic, code, message
		resp.Topics = append(resp.Topics, out)
	}
}
