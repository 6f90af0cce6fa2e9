package api

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/kafka/server"
	"github.com/quorate/quorate/protocol"
)

// A broker that has lost the cluster cannot know who has replaced it. It sends its clients to brokers that do:
//
//   - Requests for partitions get NOT_LEADER_OR_FOLLOWER, and those for coordinators NOT_COORDINATOR.
//   - Metadata omits this broker, as if it were fenced. The Java client asks a broker that it is connected to for as long
//     as that is listed. The other brokers stay listed, for clients that have no other bootstrap address.
//   - The connection is closed after a request that any broker could answer, because librdkafka before 2.10 never
//     forgets a broker, and dials another only if it has no connection.
//
// REBOOTSTRAP_REQUIRED (KIP-1102) would not help: it makes a client forget the other brokers.

// SetLost says whether this broker has lost the cluster. It applies to requests that are answered from now on; use
// server.Server.HangUp to end the waits of the others.
func (a *API) SetLost(lost bool) { a.lost.Store(lost) }

// mayWait returns how long a request's Answer may wait even on a broker that has been replaced.
func mayWait(r *Request) time.Duration {
	// These wait only while this broker leads their partition or coordinator, so no other broker could answer them.
	if r.Produce != nil || stateTopicOf(r.Body) != "" {
		return server.Indefinitely
	}
	if r.Fetch != nil {
		return pollTime(r.Fetch.MaxWaitMillis)
	}
	switch req := r.Body.(type) {
	case *kmsg.ShareFetchRequest:
		return pollTime(req.MaxWaitMillis)
	case *kmsg.DescribeLogDirsRequest: // operators examine and repair this very broker with it
		return server.Indefinitely
	}
	return 0
}

var errLost = protocol.Errorf(protocol.NotLeaderOrFollower, "this broker has lost contact with the cluster; ask another broker")

// contact says whether a broker has lost the cluster. The zero value never has.
type contact struct{ lost *atomic.Bool }

func (c contact) isLost() bool { return c.lost != nil && c.lost.Load() }

// dismisses reports whether a session gets a lost broker's answers to requests that change nothing. The console and the
// command line are exempt, because operators use them to examine this very broker.
func (b localBroker) dismisses(s *Session) bool {
	return b.isLost() && s.Kind == Client && s.Listener != server.Delegated && s.SoftwareName != ownSoftware
}

// ownSoftware is the name with which the command line introduces itself (KIP-511).
const ownSoftware = "quorate"

// abandons reports whether this broker is lost, and another may have taken over a partition. One that no other can
// lead is still served.
func (b localBroker) abandons(p *metadata.Partition) bool {
	if !b.isLost() || p == nil {
		return false
	}
	if p.OnLoglet() {
		return len(p.Replicas) > 1
	}
	return len(p.ELR) > 0 || !slices.Equal(p.ISR, []int32{b.id})
}

// checkContact returns errLost for a partition that this broker abandons.
func (b localBroker) checkContact(t *metadata.Topic, partition int32) error {
	if b.isLost() && partition >= 0 && int(partition) < len(t.Partitions) && b.abandons(t.Partitions[partition]) {
		return errLost
	}
	return nil
}

// abandonsAny reports whether this broker abandons any of its replicas of a topic.
func (b localBroker) abandonsAny(img *metadata.Image, topic string) bool {
	if !b.isLost() {
		return false
	}
	t, ok := img.Topic(topic)
	return ok && slices.ContainsFunc(t.Partitions, func(p *metadata.Partition) bool { return slices.Contains(p.Replicas, b.id) && b.abandons(p) })
}

// withoutAbandoned is like leaders, but never names this broker for a partition that it abandons.
func (b localBroker) withoutAbandoned(leaders leaderFunc) leaderFunc {
	return func(topic metadata.UUID, partition int32, p *metadata.Partition) (leader, epoch int32) {
		if leader, epoch = leaders(topic, partition, p); leader == b.id && b.abandons(p) {
			leader = metadata.NoLeader
		}
		return leader, epoch
	}
}

// withdraw removes this broker from a Metadata response, unless a partition in it needs this broker, or no other can be listed.
func (b localBroker) withdraw(resp *kmsg.MetadataResponse, img *metadata.Image, listener string) {
	needed := false
	for i := range resp.Topics {
		out := &resp.Topics[i]
		if out.ErrorCode == int16(protocol.UnknownTopicOrPartition) { // it may exist by now, and librdkafka would discard its records
			out.ErrorCode = int16(protocol.LeaderNotAvailable)
		}
		for n := range out.Partitions {
			switch p := &out.Partitions[n]; {
			case p.Leader != b.id:
			case b.abandons(img.Partition(out.TopicID, p.Partition)):
				p.Leader, p.ErrorCode = metadata.NoLeader, int16(protocol.LeaderNotAvailable)
			default:
				needed = true
			}
		}
	}
	if resp.ControllerID == b.id {
		resp.ControllerID = -1
	}
	others := slices.DeleteFunc(sortedBrokers(img), func(other *metadata.Broker) bool { return other.ID == b.id })
	listed := listedBrokers(others, listener)
	if self, ok := img.Broker(b.id); ok && (needed || len(listed) == 0) {
		listed = append(listed, self)
		slices.SortFunc(listed, byID)
	}
	resp.Brokers = metadataBrokers(listed, listener)
}

// unlessLost runs a handler, unless this broker has abandoned the request's coordinator. It checks again afterwards,
// because the handler may have waited.
func (p *pipeline) unlessLost(ctx context.Context, s *Session, r *Request, handler func() (kmsg.Response, error)) (kmsg.Response, error) {
	if refusal := p.refusal(s, r); refusal != nil {
		return refusal, nil
	}
	resp, err := handler()
	if ctx.Err() != nil {
		if refusal := p.refusal(s, r); refusal != nil {
			return refusal, nil
		}
	}
	return resp, err
}

// refusal returns nil if the request is to be handled.
func (p *pipeline) refusal(s *Session, r *Request) kmsg.Response {
	if !p.self.isLost() || s.Kind != Client {
		return nil
	}
	switch req := r.Body.(type) {
	case *kmsg.MetadataRequest, *kmsg.FindCoordinatorRequest:
		if p.self.dismisses(s) {
			r.HangUp()
		}
	case *kmsg.OffsetFetchRequest:
		if !p.self.dismisses(s) {
			return nil
		}
	case *kmsg.InitProducerIDRequest:
		if req.TransactionalID == nil { // any broker answers it, but may need the controller
			r.HangUp()
		}
	}
	if topic := stateTopicOf(r.Body); topic != "" && p.self.abandonsAny(p.images.Current(), topic) {
		return notCoordinator(r.Body)
	}
	return nil
}
