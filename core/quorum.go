package core

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/controller"
	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/cluster/membership"
	"github.com/quorate/quorate/core/ops/status"
	"github.com/quorate/quorate/core/view/switching"
	"github.com/quorate/quorate/protocol"
)

// quorum exposes the replicas of the metadata log to the APIs.
type quorum struct {
	client     consensus.Client
	leader     func() (int32, bool)
	pool       *interbroker.Pool
	steward    *membership.Steward
	controller *controller.Controller
}

func (b *Broker) quorum() quorum {
	return quorum{b.consensus.Client, b.roster.Leader, b.pool, b.steward, b.controller}
}

// reserveReplica asks the controller to reserve the id of a replica that an operator adds, so
// that it is never used twice. A running observer's id has been reserved for that purpose.
func (b *Broker) reserveReplica(ctx context.Context, m consensus.Member) error {
	if o, ok := b.steward.Observer(b.roster.Members().Members, m.ReplicaID); ok && !o.Fenced {
		return nil
	}
	req := kmsg.NewPtrAddRaftVoterRequest()
	req.SetVersion(1)
	req.VoterID, req.VoterDirectoryID = m.BrokerID, protocol.DirectoryID(m.ReplicaID)
	answer, err := b.decisions.Do(ctx, req)
	if err != nil {
		return fmt.Errorf("reserve replica id %d: %w", m.ReplicaID, err)
	}
	resp, ok := answer.(*kmsg.AddRaftVoterResponse)
	switch {
	case !ok:
		return fmt.Errorf("unexpected response %T to a replica id request", answer)
	case resp.ErrorCode != 0 && resp.ErrorMessage != nil:
		return fmt.Errorf("%w: %s", consensus.ErrInvalidArgument, *resp.ErrorMessage)
	case resp.ErrorCode != 0:
		return fmt.Errorf("reserve replica id %d: %s", m.ReplicaID, protocol.ErrorCode(resp.ErrorCode))
	}
	return nil
}

// Leads implements api.Quorum.
func (q quorum) Leads() bool {
	l, _ := q.client.LeaderFor(consensus.Metadata)
	return l.Role == consensus.LeaderReady
}

// AskLeader implements api.Quorum.
func (q quorum) AskLeader(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	id, ok := q.leader()
	if !ok {
		return nil, protocol.Errorf(protocol.NotLeaderOrFollower, "this broker does not know of a leader for the metadata log")
	}
	return q.pool.Request(ctx, id, interbroker.LaneForward, req)
}

// Status implements api.Quorum.
func (q quorum) Status(ctx context.Context) (consensus.Status, error) {
	return q.client.Status(ctx, consensus.Metadata)
}

// Members implements api.Quorum.
func (q quorum) Members(ctx context.Context) (consensus.Membership, error) {
	return q.client.Members(ctx, consensus.Metadata)
}

// Observers implements api.Quorum.
func (q quorum) Observers(members []consensus.Member) []controller.Observer {
	return q.controller.Observers(members)
}

// ChangeMembers implements api.Quorum.
func (q quorum) ChangeMembers(ctx context.Context, expectConfigIndex uint64, changes []consensus.Change) (consensus.Membership, error) {
	return q.steward.ChangeMembers(ctx, expectConfigIndex, changes)
}

// annotatedQuorum adds the overview to DescribeQuorum.
type annotatedQuorum struct {
	quorum
	view status.Log
}

// Annotate implements api.Quorum. A forwarded response keeps the leader's overview. Without a leader, this broker's own
// can still show that a switch is the reason.
func (q annotatedQuorum) Annotate(ctx context.Context, req *kmsg.DescribeQuorumRequest, resp *kmsg.DescribeQuorumResponse) {
	if !switching.Missing(req, resp) {
		return
	}
	var members []consensus.Member
	if resp.ErrorCode == 0 {
		if m, err := q.Members(ctx); err == nil { // otherwise only the list of observers is missing
			members = m.Members
		}
	}
	q.view.Overview(members).Attach(resp)
}
