package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

// preferredElection is the election type that returns partitions to their first replica.
const preferredElection = 0

// electLeaders answers ElectLeaders (key 43), v0 to v2.
//
//	v0  only preferred elections
//	v1  election_type, and an error for the whole request (KIP-460)
func (a *topicAPI) electLeaders(ctx context.Context, _ *Session, req *kmsg.ElectLeadersRequest) (*kmsg.ElectLeadersResponse, error) {
	if req.Topics != nil && len(req.Topics) == 0 {
		return kmsg.NewPtrElectLeadersResponse(), nil
	}
	ctx, cancel := context.WithTimeout(ctx, a.forwarder.timeout(req.TimeoutMillis))
	defer cancel()
	resp, err := decide[*kmsg.ElectLeadersResponse](ctx, a.forwarder, req.TimeoutMillis, req)
	if err == nil {
		if req.ElectionType == preferredElection {
			a.awaitHandOvers(ctx, resp)
		}
		return resp, nil
	}
	code, message := verdict(a.log, "elect leaders", err)
	return refuseElectLeaders(req, code, message), nil
}

// awaitHandOvers waits for the successful elections on loglets, because the controller can only ask their leaders to
// hand over. It turns those that have not happened when ctx ends into errors.
func (a *topicAPI) awaitHandOvers(ctx context.Context, resp *kmsg.ElectLeadersResponse) {
	for _, t := range resp.Topics {
		for i := range t.Partitions {
			result := &t.Partitions[i]
			if result.ErrorCode != 0 {
				continue
			}
			awaitImage(ctx, a.images, func(img *metadata.Image) bool {
				return protocol.CodeOf(handOver(img, t.Topic, result.Partition)) != protocol.RequestTimedOut
			})
			result.ErrorCode, result.ErrorMessage = codeAndMessage(handOver(a.images.Current(), t.Topic, result.Partition))
		}
	}
}

// handOver returns the result of a preferred election as of an image: REQUEST_TIMED_OUT while it is still under way.
func handOver(img *metadata.Image, topic string, partition int32) error {
	t, ok := img.Topic(topic)
	if !ok {
		return nil // deleted after its election
	}
	p := img.Partition(t.ID, partition)
	if p == nil || !p.OnLoglet() || p.Leader == p.Replicas[0] {
		return nil
	}
	l, _ := img.Loglet(p.Slot.Loglet)
	if l.Returning || l.Members[0].BrokerID != p.Replicas[0] { // in the second case, it gets its leader as it leaves
		return protocol.Errorf(protocol.RequestTimedOut, "%s has not handed %s-%d to broker %d yet, and keeps trying.", l.Backend, topic, partition, p.Replicas[0])
	}
	return protocol.Errorf(protocol.PreferredLeaderNotAvailable, "%s did not hand %s-%d to broker %d: that broker is not in sync, or the backend cannot transfer leadership.", l.Backend, topic, partition, p.Replicas[0])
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
