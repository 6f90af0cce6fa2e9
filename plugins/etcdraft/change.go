package etcdraft

import (
	"encoding/json"
	"fmt"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/membership"
)

// changeContext is this backend's payload in a configuration entry.
type changeContext struct {
	// Members lists the members that were added or updated.
	Members []consensus.Member `json:"members,omitempty"`
	// Base is the configuration before the change. The first configuration is not in the
	// log, so a joining replica that replays the log takes it from here.
	Base config `json:"base"`
}

// parseChange decodes a configuration entry's context, which is empty when raft leaves a
// joint configuration.
func parseChange(cc *raftpb.ConfChangeV2) (changeContext, error) {
	var c changeContext
	if len(cc.GetContext()) == 0 {
		return c, nil
	}
	if err := json.Unmarshal(cc.GetContext(), &c); err != nil {
		return c, fmt.Errorf("parse membership change: %w", err)
	}
	return c, nil
}

// planChange translates changes to c into a raft configuration change. Multiple changes
// use a joint configuration, which raft leaves automatically.
func planChange(c config, changes []consensus.Change) (*raftpb.ConfChangeV2, error) {
	if len(changes) == 0 {
		return nil, fmt.Errorf("%w: no changes", consensus.ErrInvalidArgument)
	}
	plan := changePlan{c: c, voters: len(c.Voters), members: len(c.Members)}
	for i, change := range changes {
		for _, other := range changes[:i] {
			if other.Member.ReplicaID == change.Member.ReplicaID {
				return nil, fmt.Errorf("%w: multiple changes to replica %d", consensus.ErrInvalidArgument, change.Member.ReplicaID)
			}
		}
		if err := plan.add(change); err != nil {
			return nil, err
		}
	}
	if plan.voters < 1 {
		return nil, fmt.Errorf("%w: no voter would be left", consensus.ErrInvalidArgument)
	}
	if plan.members > maxMembers {
		return nil, fmt.Errorf("%w: %d members, the limit is %d", consensus.ErrInvalidArgument, plan.members, maxMembers)
	}
	if len(plan.singles) == 0 { // to raft, an empty change means "leave the joint configuration"
		plan.single(raftpb.ConfChangeUpdateNode, changes[0].Member.ReplicaID)
	}
	context, err := json.Marshal(changeContext{Members: plan.known, Base: c})
	if err != nil {
		return nil, err
	}
	return &raftpb.ConfChangeV2{Changes: plan.singles, Context: context}, nil
}

// changePlan accumulates the result of planChange.
type changePlan struct {
	c               config
	singles         []*raftpb.ConfChangeSingle
	known           []consensus.Member
	voters, members int
}

func (p *changePlan) single(kind raftpb.ConfChangeType, replica uint64) {
	p.singles = append(p.singles, &raftpb.ConfChangeSingle{Type: kind.Enum(), NodeId: new(replica)})
}

func (p *changePlan) add(change consensus.Change) error {
	if err := membership.CheckChange(p.c.membership().Members, change); err != nil {
		return err
	}
	id := change.Member.ReplicaID
	switch change.Op {
	case consensus.AddLearner:
		return p.addLearner(change.Member)
	case consensus.Promote:
		p.single(raftpb.ConfChangeAddNode, id)
		p.voters++
	case consensus.Demote:
		p.single(raftpb.ConfChangeAddLearnerNode, id)
		p.voters--
	case consensus.Remove:
		p.single(raftpb.ConfChangeRemoveNode, id)
		p.members--
		if slices.Contains(p.c.Voters, id) {
			p.voters--
		}
	case consensus.SetAddress:
		m, _ := p.c.member(id)
		m.Address = change.Member.Address
		p.known = append(p.known, m)
	default:
		return fmt.Errorf("%w: change %d", consensus.ErrUnsupported, change.Op)
	}
	return nil
}

func (p *changePlan) addLearner(m consensus.Member) error {
	switch {
	case m.ReplicaID > maxIndex:
		return fmt.Errorf("%w: replica id %d is too large", consensus.ErrInvalidArgument, m.ReplicaID)
	case slices.Contains(p.c.Removed, m.ReplicaID):
		return fmt.Errorf("%w: replica %d was removed, and ids are never reused", consensus.ErrInvalidArgument, m.ReplicaID)
	case m.Role == consensus.WitnessMember:
		return fmt.Errorf("%w: witnesses", consensus.ErrUnsupported)
	}
	m.Role = consensus.LearnerMember
	p.single(raftpb.ConfChangeAddLearnerNode, m.ReplicaID)
	p.known = append(p.known, m)
	p.members++
	return nil
}
