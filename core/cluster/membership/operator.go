package membership

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/controller"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

// catchUpPoll is how often the progress of a promoted observer is checked.
const catchUpPoll = 50 * time.Millisecond

// Observer returns the observer that is registered with the given replica id.
func (s *Steward) Observer(members []consensus.Member, replica uint64) (*metadata.Broker, bool) {
	observers := controller.ObserversOf(s.cfg.Images.Current(), members)
	at := slices.IndexFunc(observers, func(b *metadata.Broker) bool { return b.Replica == replica })
	if _, member := find(members, replica); at < 0 || member || replica == 0 {
		return nil, false
	}
	return observers[at], true
}

// ReserveReplica asks the controller to reserve the id of a replica that an operator adds, so
// that it is never used twice. A running observer's id is already reserved.
func (s *Steward) ReserveReplica(ctx context.Context, m consensus.Member) error {
	if o, ok := s.Observer(s.cfg.Members().Members, m.ReplicaID); ok && !o.Fenced {
		return nil
	}
	req := kmsg.NewPtrAddRaftVoterRequest()
	req.SetVersion(1)
	req.VoterID, req.VoterDirectoryID = m.BrokerID, protocol.DirectoryID(m.ReplicaID)
	answer, err := s.cfg.Decide(ctx, req)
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

// ChangeMembers is like the method of consensus.Client, but a change may name an observer's replica
// id. AddLearner gives that observer a replica, and Promote also waits until it can vote. Remove
// has nothing to do.
func (s *Steward) ChangeMembers(ctx context.Context, expectConfigIndex uint64, changes []consensus.Change) (consensus.Membership, error) {
	members, err := s.cfg.Log.Members(ctx, consensus.Metadata)
	if err != nil {
		return members, err
	}
	for _, c := range changes {
		b, observes := s.Observer(members.Members, c.Member.ReplicaID)
		switch {
		case !observes || !s.leads():
		case len(changes) > 1:
			return members, fmt.Errorf("%w: replica %d is an observer, and must be changed on its own", consensus.ErrInvalidArgument, b.Replica)
		case members.ConfigIndex != expectConfigIndex:
			return members, consensus.ErrStaleConfig
		default:
			return s.changeObserver(ctx, members, b, c)
		}
	}
	if s.leads() && members.ConfigIndex == expectConfigIndex && hasLearners(s.cfg.Log.Describe()) { // otherwise the backend refuses
		if err := s.checkMajority(ctx, members.Members, changes); err != nil {
			return members, err
		}
	}
	return s.cfg.Log.ChangeMembers(ctx, consensus.Metadata, expectConfigIndex, changes)
}

func (s *Steward) changeObserver(ctx context.Context, members consensus.Membership, b *metadata.Broker, c consensus.Change) (consensus.Membership, error) {
	refuse := func(format string, args ...any) (consensus.Membership, error) {
		return members, fmt.Errorf("%w: replica %d %s", consensus.ErrInvalidArgument, b.Replica, fmt.Sprintf(format, args...))
	}
	switch {
	case c.Op == consensus.Remove && b.Fenced:
		return members, nil
	case c.Op == consensus.Remove:
		return refuse("is an observer that is running: stop node %d, then run quorate broker unregister %d", b.ID, b.ID)
	case c.Op != consensus.AddLearner && c.Op != consensus.Promote:
		return refuse("is not a member: node %d is an observer", b.ID)
	case b.Fenced:
		return refuse("is not a member, and node %d is down: start it if it is an observer; the id of a removed replica is never reused", b.ID)
	case c.Op == consensus.AddLearner && c.Member.BrokerID != b.ID:
		return refuse("belongs to node %d, not to node %d", b.ID, c.Member.BrokerID)
	}
	m, err := s.offer(ctx, b, map[consensus.ChangeOp]purpose{consensus.AddLearner: asLearner, consensus.Promote: asVoter}[c.Op])
	if err != nil {
		return members, err
	}
	if c.Op == consensus.AddLearner {
		m.Address = c.Member.Address
	}
	err = s.withLock(ctx, func(consensus.Membership) (err error) {
		members, err = s.change(ctx, members, consensus.AddLearner, m)
		return err
	})
	if err != nil || c.Op == consensus.AddLearner {
		return members, err
	}
	return s.promote(ctx, m)
}

// promote waits until a new learner has reached the current commit index, and makes it a voter. The learner's own
// Promotion may do so first.
func (s *Steward) promote(ctx context.Context, m consensus.Member) (members consensus.Membership, err error) {
	tick := time.NewTicker(catchUpPoll)
	defer tick.Stop()
	for goal := uint64(0); ; {
		var status consensus.Status
		if status, err = s.cfg.Log.Status(ctx, consensus.Metadata); err == nil && goal == 0 {
			goal = status.CommitIndex
		}
		if slices.ContainsFunc(status.Peers, func(p consensus.PeerStatus) bool { return p.ReplicaID == m.ReplicaID && p.Match >= goal }) {
			err = s.withLock(ctx, func(now consensus.Membership) (err error) {
				members = now
				if known, _ := find(now.Members, m.ReplicaID); known.Role != consensus.Voter {
					members, err = s.change(ctx, now, consensus.Promote, m)
				}
				return err
			})
			if !errors.Is(err, consensus.ErrStaleConfig) && !errors.Is(err, consensus.ErrConfigPending) {
				return members, err
			}
		}
		if !s.leads() {
			return members, fmt.Errorf("%w: replica %d is a learner now; run this again to promote it", consensus.ErrLeadershipLost, m.ReplicaID)
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return members, fmt.Errorf("%w: replica %d is a learner now, and has not caught up: see the log of node %d", consensus.ErrTimeout, m.ReplicaID, m.BrokerID)
		}
	}
}

// OperatedLog returns the client for an operator's commands. Its membership changes go through [Steward.ChangeMembers].
func (s *Steward) OperatedLog() consensus.Client { return operatedLog{s.cfg.Log, s} }

type operatedLog struct {
	consensus.Client
	steward *Steward
}

// ChangeMembers also accepts an observer's replica id.
func (l operatedLog) ChangeMembers(ctx context.Context, _ consensus.GroupID, expectConfigIndex uint64, changes []consensus.Change) (consensus.Membership, error) {
	if l.steward.leads() { // otherwise the backend names the leader
		if err := checkDepartures(l.steward.cfg.Images.Current(), changes); err != nil {
			return consensus.Membership{}, err
		}
	}
	return l.steward.ChangeMembers(ctx, expectConfigIndex, changes)
}

// checkDepartures refuses to remove the replica of a broker that could not be unregistered afterwards because of its
// config file. The removal cannot be undone.
func checkDepartures(img *metadata.Image, changes []consensus.Change) error {
	for b := range img.Brokers() {
		removes := func(c consensus.Change) bool { return c.Op == consensus.Remove && c.Member.ReplicaID == b.Replica }
		if !slices.ContainsFunc(changes, removes) {
			continue
		}
		if err := img.CheckDeparture(b.ID); err != nil {
			return fmt.Errorf("%w: %w", consensus.ErrInvalidArgument, err)
		}
	}
	return nil
}
