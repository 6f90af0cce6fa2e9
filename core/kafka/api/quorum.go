package api

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/controller"
	"github.com/quorate/quorate/protocol"
)

// Quorum represents the replicas of the metadata log, independent of the backend.
type Quorum interface {
	// Leads reports whether this broker's replica is the leader.
	Leads() bool
	// AskLeader sends req to the broker whose replica is the leader.
	AskLeader(ctx context.Context, req kmsg.Request) (kmsg.Response, error)
	Status(ctx context.Context) (consensus.Status, error)
	Members(ctx context.Context) (consensus.Membership, error)
	// Observers returns the brokers that have none of the members. Only the leader knows them.
	Observers(members []consensus.Member) []controller.Observer
	// ChangeMembers also accepts an observer's replica id.
	ChangeMembers(ctx context.Context, expectConfigIndex uint64, changes []consensus.Change) (consensus.Membership, error)
	// Annotate adds the state of a switch of backends to the response, if the request asks for it.
	Annotate(ctx context.Context, req *kmsg.DescribeQuorumRequest, resp *kmsg.DescribeQuorumResponse)
}

// byLeader answers req on the leader of the metadata log, either locally with f or by forwarding
// it. A request from another broker is never forwarded again.
func byLeader[Resp kmsg.Response](ctx context.Context, a *quorumAPI, s *Session, req kmsg.Request, f func(context.Context) (Resp, error)) (resp Resp, err error) {
	ctx, cancel := context.WithTimeout(ctx, a.requestTimeout)
	defer cancel()
	if a.quorum.Leads() {
		return f(ctx)
	}
	if s.Kind == Cluster {
		return resp, protocol.Errorf(protocol.NotLeaderOrFollower, "broker %d does not lead the metadata log", a.self.id)
	}
	answer, err := a.quorum.AskLeader(ctx, req)
	if err != nil {
		return resp, err
	}
	resp, ok := answer.(Resp)
	if !ok {
		return resp, errors.New("the leader of the metadata log sent a response of the wrong type")
	}
	return resp, nil
}

// quorumErrors maps the consensus contract's errors to Kafka's.
var quorumErrors = []struct {
	err  error
	code protocol.ErrorCode
}{
	{consensus.ErrNotLeader, protocol.NotLeaderOrFollower},
	{consensus.ErrUnavailable, protocol.NotLeaderOrFollower},
	{consensus.ErrUnsupported, protocol.UnsupportedVersion},
	{consensus.ErrStaleConfig, protocol.RequestTimedOut}, // retriable: a concurrent change won
	{consensus.ErrConfigPending, protocol.RequestTimedOut},
	{consensus.ErrTimeout, protocol.RequestTimedOut},
	{consensus.ErrLeadershipLost, protocol.RequestTimedOut},
	{consensus.ErrNoQuorum, protocol.RequestTimedOut},
	{consensus.ErrInvalidArgument, protocol.InvalidRequest},
}

// quorumError converts err to an error for clients.
func quorumError(err error) error {
	for _, e := range quorumErrors {
		if errors.Is(err, e.err) {
			return protocol.Errorf(e.code, "%v", err)
		}
	}
	return err
}
