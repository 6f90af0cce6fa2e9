package api

import (
	"context"
	"log/slog"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// deleteTopics answers DeleteTopics (key 20), v1 to v6.
//
//	v6  by name or by topic id (KIP-516)
func (a *topicAPI) deleteTopics(ctx context.Context, s *Session, req *kmsg.DeleteTopicsRequest) (*kmsg.DeleteTopicsResponse, error) {
	m := a.quotas.mutations(s, req.Version >= deleteTopicsKnowsQuota)
	forward := func() *kmsg.DeleteTopicsResponse {
		resp, err := decide[*kmsg.DeleteTopicsResponse](ctx, a.forwarder, req.TimeoutMillis, req)
		if err != nil {
			m.failed(err)
			return deleteUnless(a.log, new(*req), kmsg.NewPtrDeleteTopicsResponse, func(kmsg.DeleteTopicsRequestTopic) error { return err })
		}
		return resp
	}
	resp := deleteUnless(a.log, req, forward, func(t kmsg.DeleteTopicsRequestTopic) error {
		if known, ok := m.before.TopicByID(t.TopicID); ok {
			t.Topic = &known.Name
		}
		if t.Topic != nil && m.refuses(*t.Topic, 0) {
			return errMutationQuota
		}
		return nil
	})
	throttle(resp, m.settle())
	return resp, nil
}

// deleteUnless refuses the topics for which check fails, and has next answer the rest. It replaces
// the request's lists without writing to them, as a controller that timed out may still read them.
func deleteUnless(log *slog.Logger, req *kmsg.DeleteTopicsRequest, next func() *kmsg.DeleteTopicsResponse, check func(kmsg.DeleteTopicsRequestTopic) error) *kmsg.DeleteTopicsResponse {
	var refused []kmsg.DeleteTopicsResponseTopic
	refuses := func(t kmsg.DeleteTopicsRequestTopic) bool {
		code, message := verdict(log, "delete topics", check(t))
		if code != 0 {
			refused = append(refused, kmsg.DeleteTopicsResponseTopic{Topic: t.Topic, TopicID: t.TopicID, ErrorCode: code, ErrorMessage: message})
		}
		return code != 0
	}
	req.Topics = slices.DeleteFunc(slices.Clone(req.Topics), refuses)
	req.TopicNames = slices.DeleteFunc(slices.Clone(req.TopicNames), func(name string) bool { return refuses(kmsg.DeleteTopicsRequestTopic{Topic: &name}) })
	resp := kmsg.NewPtrDeleteTopicsResponse()
	if len(req.Topics)+len(req.TopicNames) > 0 {
		resp = next()
	}
	resp.Topics = append(resp.Topics, refused...)
	return resp
}
