package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/protocol"
)

// removeRaftVoter answers RemoveRaftVoter (key 81), v0 (KIP-853). A removed replica's id is never
// reused. A learner can be removed only by specifying its directory.
func (a *quorumAPI) removeRaftVoter(ctx context.Context, s *Session, req *kmsg.RemoveRaftVoterRequest) (*kmsg.RemoveRaftVoterResponse, error) {
	resp, err := byLeader(ctx, a, s, req, func(ctx context.Context) (*kmsg.RemoveRaftVoterResponse, error) {
		return kmsg.NewPtrRemoveRaftVoterResponse(), a.removeVoter(ctx, req)
	})
	if err != nil {
		resp = kmsg.NewPtrRemoveRaftVoterResponse()
		resp.ErrorCode, resp.ErrorMessage = verdict(a.log, "RemoveRaftVoter", quorumError(err))
	}
	return resp, nil
}

func (a *quorumAPI) removeVoter(ctx context.Context, req *kmsg.RemoveRaftVoterRequest) error {
	if err := a.sameCluster(req.ClusterID); err != nil {
		return err
	}
	members, err := a.quorum.Members(ctx)
	if err != nil {
		return err
	}
	m, ok := voterToRemove(members, req)
	if !ok {
		return protocol.Errorf(protocol.VoterNotFound, "node %d has no such voter", req.VoterID)
	}
	change := consensus.Change{Op: consensus.Remove, Member: m}
	_, err = a.quorum.ChangeMembers(ctx, members.ConfigIndex, []consensus.Change{change})
	return err
}

// voterToRemove finds the member that a request refers to. A directory identifies a replica,
// whether voter or learner. Without a directory, it selects the voter whose replica id is the
// node's id, or else the node's only voter.
func voterToRemove(members consensus.Membership, req *kmsg.RemoveRaftVoterRequest) (consensus.Member, bool) {
	if replica, ok := protocol.ReplicaOfDirectory(req.VoterDirectoryID); ok {
		m, found := memberOf(members, replica)
		return m, found && m.BrokerID == req.VoterID
	}
	if m, ok := memberOf(members, uint64(max(req.VoterID, 0))); ok && m.BrokerID == req.VoterID {
		return m, m.Role == consensus.Voter
	}
	var found []consensus.Member
	for _, m := range members.Members {
		if m.BrokerID == req.VoterID && m.Role == consensus.Voter {
			found = append(found, m)
		}
	}
	if len(found) != 1 {
		return consensus.Member{}, false
	}
	return found[0], true
}
