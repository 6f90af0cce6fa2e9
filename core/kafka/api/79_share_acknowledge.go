package api

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/quota"
	"github.com/quorate/quorate/core/coordinator/share"
	"github.com/quorate/quorate/protocol"
)

// beginShareAcknowledge answers ShareAcknowledge (key 79), v1 to v2.
//
//	v2  renewals (KIP-1222)
func (a *shareAPI) beginShareAcknowledge(_ context.Context, s *Session, r *Request) Answer {
	return func(ctx context.Context) (protocol.Response, error) {
		req, ok := r.Body.(*kmsg.ShareAcknowledgeRequest)
		if !ok {
			return nil, fmt.Errorf("request with API key %d was decoded as %T", r.Key, r.Body)
		}
		img, resp := a.images.Current(), kmsg.NewPtrShareAcknowledgeResponse()
		resp.ErrorCode, resp.ErrorMessage = codeAndMessage(a.shareAcknowledge(ctx, s, req, resp))
		throttle(resp, a.quotas.meter(s, quota.Request).chargeTime(waitingCost))
		a.quotas.makeLiftable(s, r, img, resp)
		return resp, nil
	}
}

func (a *shareAPI) shareAcknowledge(ctx context.Context, s *Session, req *kmsg.ShareAcknowledgeRequest, resp *kmsg.ShareAcknowledgeResponse) error {
	r, err := a.shareRequest(s, req.GroupID, req.MemberID, req.ShareSessionEpoch, req.IsRenewAck)
	if err != nil {
		return err
	}
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			part := share.Part{Topic: t.TopicID, Partition: p.Partition}
			for _, b := range p.AcknowledgementBatches {
				part.Acknowledgements = append(part.Acknowledgements, share.Acknowledgement{First: b.FirstOffset, Last: b.LastOffset, Types: b.AcknowledgeTypes})
			}
			r.Partitions = append(r.Partitions, part)
		}
	}
	results, err := a.shares.Acknowledge(ctx, r)
	if err != nil {
		return err
	}
	resp.AcquisitionLockTimeoutMillis = a.shareLockMillis(r.Group)
	hints := leaderHints{img: a.images.Current(), leaders: a.leaders, listener: s.Listener}
	for _, result := range sortedByTopic(results) {
		if n := len(resp.Topics); n == 0 || resp.Topics[n-1].TopicID != result.Topic {
			resp.Topics = append(resp.Topics, kmsg.ShareAcknowledgeResponseTopic{TopicID: result.Topic})
		}
		p := kmsg.ShareAcknowledgeResponseTopicPartition{Partition: result.Partition}
		p.ErrorCode, p.ErrorMessage = codeAndMessage(result.AckErr)
		p.CurrentLeader.LeaderID, p.CurrentLeader.LeaderEpoch = hints.sharedLeader(result)
		t := &resp.Topics[len(resp.Topics)-1]
		t.Partitions = append(t.Partitions, p)
	}
	for _, e := range hints.endpoints {
		resp.NodeEndpoints = append(resp.NodeEndpoints, kmsg.ShareAcknowledgeResponseNodeEndpoint{NodeID: e.ID, Host: e.Host, Port: e.Port, Rack: e.Rack})
	}
	return nil
}
