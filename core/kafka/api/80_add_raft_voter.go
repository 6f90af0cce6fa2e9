package api

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/controller"
	"github.com/quorate/quorate/protocol"
)

// catchUpPoll is how often a learner's progress is checked.
const catchUpPoll = 50 * time.Millisecond

// addRaftVoter answers AddRaftVoter (key 80), v0 and v1 (KIP-853): the node's previous replicas are
// removed, and the new one is added as a learner. It is promoted once it has every entry that was
// committed when it joined. The replica is identified by its node and directory (see
// protocol.DirectoryID); without a directory, its id is the node's id. A new replica's id must
// never have been used, except by the observer that it names.
//
//	v1  with ack_when_committed=false the response is sent once the replica is a learner,
//	    and it is not promoted; this is for replicas that have not started yet
//
// If repeated after a timeout, it resumes where it stopped.
func (a *quorumAPI) addRaftVoter(ctx context.Context, s *Session, req *kmsg.AddRaftVoterRequest) (*kmsg.AddRaftVoterResponse, error) {
	resp, err := byLeader(ctx, a, s, req, func(ctx context.Context) (*kmsg.AddRaftVoterResponse, error) {
		ctx, cancel := context.WithTimeout(ctx, wait(req.TimeoutMillis, a.requestTimeout))
		defer cancel()
		return a.addVoter(ctx, req)
	})
	if err != nil {
		resp = kmsg.NewPtrAddRaftVoterResponse()
		resp.ErrorCode, resp.ErrorMessage = verdict(a.log, "AddRaftVoter", quorumError(err))
	}
	return resp, nil
}

// wait returns the client's timeout, or the broker's default if the client set none.
func wait(millis int32, otherwise time.Duration) time.Duration {
	if millis <= 0 {
		return otherwise
	}
	return time.Duration(millis) * time.Millisecond
}

func (a *quorumAPI) addVoter(ctx context.Context, req *kmsg.AddRaftVoterRequest) (*kmsg.AddRaftVoterResponse, error) {
	if err := a.sameCluster(req.ClusterID); err != nil {
		return nil, err
	}
	if req.VoterID <= 0 || len(req.Listeners) == 0 {
		return nil, protocol.Errorf(protocol.InvalidRequest, "a voter needs a positive id and an address that its peers can dial")
	}
	members, err := a.quorum.Members(ctx)
	if err != nil {
		return nil, err
	}
	l := req.Listeners[0]
	m := consensus.Member{
		ReplicaID: controller.ReplicaOf(req.VoterID, req.VoterDirectoryID), BrokerID: req.VoterID,
		Address: net.JoinHostPort(l.Host, strconv.Itoa(int(l.Port))),
	}
	done := kmsg.NewPtrAddRaftVoterResponse()
	known, isMember := memberOf(members, m.ReplicaID)
	switch {
	case !isMember && a.isObserver(members, m):
		change := consensus.Change{Op: consensus.Promote, Member: m}
		if req.Version >= 1 && !req.AckWhenCommitted {
			change.Op = consensus.AddLearner
		}
		_, err = a.quorum.ChangeMembers(ctx, members.ConfigIndex, []consensus.Change{change})
		return done, err
	case isMember && (known.Role == consensus.Voter || known.BrokerID != m.BrokerID):
		return nil, protocol.Errorf(protocol.DuplicateVoter, "replica %d is already a %s of node %d", m.ReplicaID, known.Role, known.BrokerID)
	case !isMember:
		if refused, err := a.mayJoin(ctx, req, m); refused != nil || err != nil {
			return refused, err
		}
		if members, err = a.removeFormer(ctx, members, m.BrokerID); err != nil {
			return nil, err
		}
		add := []consensus.Change{{Op: consensus.AddLearner, Member: m}}
		if members, err = a.quorum.ChangeMembers(ctx, members.ConfigIndex, add); err != nil {
			return nil, err
		}
	}
	if req.Version >= 1 && !req.AckWhenCommitted {
		return done, nil
	}
	if err := a.awaitCaughtUp(ctx, m.ReplicaID); err != nil {
		return nil, err
	}
	_, err = a.quorum.ChangeMembers(ctx, members.ConfigIndex, []consensus.Change{{Op: consensus.Promote, Member: m}})
	return done, err
}

// isObserver reports whether m is the replica that a running observer would have.
func (a *quorumAPI) isObserver(members consensus.Membership, m consensus.Member) bool {
	return slices.ContainsFunc(a.quorum.Observers(members.Members), func(o controller.Observer) bool {
		return o.Broker == m.BrokerID && o.Replica == m.ReplicaID && !o.Fenced
	})
}

// mayJoin refuses a second replica of a live node, and reserves the new replica's id. A refusal is
// passed on unchanged.
func (a *quorumAPI) mayJoin(ctx context.Context, req *kmsg.AddRaftVoterRequest, m consensus.Member) (refused *kmsg.AddRaftVoterResponse, err error) {
	if b, ok := a.images.Current().Broker(m.BrokerID); ok && !b.Fenced && b.Replica != m.ReplicaID {
		return nil, protocol.Errorf(protocol.DuplicateBrokerRegistration, "node %d is still running with replica %d: stop the node before replacing it, or give the new node an id of its own", b.ID, b.Replica)
	}
	if b, ok := a.images.Current().Broker(m.BrokerID); ok && b.Replica != m.ReplicaID {
		if err := controller.CheckDiskLoss(a.images.Current(), b.ID); err != nil { // before its former replica is removed
			return nil, err
		}
	}
	req.UnknownTags = kmsg.Tags{} // the controller's own tags are not for clients
	answer, err := a.controller.Do(ctx, req)
	if err != nil {
		return nil, err
	}
	resp, ok := answer.(*kmsg.AddRaftVoterResponse)
	if !ok {
		return nil, fmt.Errorf("unexpected response %T to a replica id request", answer)
	}
	if resp.ErrorCode != 0 {
		return resp, nil
	}
	return nil, nil
}

// removeFormer removes a node's previous replicas, whose disks are gone, as joining Kafka
// controllers do (KIP-1186). They count towards the quorum but do not respond, so the cluster is no
// worse off without them. A backend may also refuse two members at one address.
func (a *quorumAPI) removeFormer(ctx context.Context, members consensus.Membership, node int32) (consensus.Membership, error) {
	for _, m := range members.Members {
		if m.BrokerID != node {
			continue
		}
		a.log.Info("removing the previous replica of a joining node", "node", node, "replica", m.ReplicaID, "role", m.Role.String())
		var err error
		members, err = a.quorum.ChangeMembers(ctx, members.ConfigIndex, []consensus.Change{{Op: consensus.Remove, Member: m}})
		if err != nil {
			return members, err
		}
	}
	return members, nil
}

// awaitCaughtUp waits until the replica has reached the current commit index.
func (a *quorumAPI) awaitCaughtUp(ctx context.Context, id uint64) error {
	s, err := a.quorum.Status(ctx)
	if err != nil {
		return err
	}
	goal := s.CommitIndex
	tick := time.NewTicker(catchUpPoll)
	defer tick.Stop()
	for {
		if !a.quorum.Leads() {
			return consensus.ErrNotLeader // only a leader knows its peers' progress
		}
		for _, p := range s.Peers {
			if p.ReplicaID == id && p.Match >= goal {
				return nil
			}
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return protocol.Errorf(protocol.RequestTimedOut, "replica %d is a learner now, and has not caught up yet; run this again to promote it", id)
		}
		if s, err = a.quorum.Status(ctx); err != nil {
			return err
		}
	}
}

// memberOf returns the member with the given replica id.
func memberOf(members consensus.Membership, id uint64) (consensus.Member, bool) {
	i := slices.IndexFunc(members.Members, func(m consensus.Member) bool { return m.ReplicaID == id })
	if i < 0 {
		return consensus.Member{}, false
	}
	return members.Members[i], true
}

func (a *quorumAPI) sameCluster(id *string) error {
	if own := a.images.Current().ClusterID; id != nil && *id != own {
		return protocol.Errorf(protocol.InconsistentClusterID, "this is cluster %s, not %s", own, *id)
	}
	return nil
}
