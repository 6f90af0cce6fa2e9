package membership

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/consensus"
)

const (
	// maxVoters limits the voting replicas; further nodes are observers. Every voter takes part in every decision, and more
	// than five gain nothing.
	maxVoters = 5
	// learnerPause is the time between two steps of a Promotion.
	learnerPause = 500 * time.Millisecond
	// promotionWait bounds the wait at the leader for this replica to catch up.
	promotionWait = 30 * time.Second
)

// Promotion gives a replica that has just joined its final role. The replica becomes a voter
// once it has caught up, unless there are enough voters. The node's earlier replicas, whose
// disks are gone, are removed.
//
// The node requests this itself, as a joining Kafka controller does (KIP-853, KIP-1186), and
// only until it succeeds once: a replica that an operator demotes later stays a learner.
type Promotion struct {
	Self      consensus.Member
	Role      Role // Voter ignores the number of voters; Observer never asks for a vote
	ClusterID string
	AskLeader func(context.Context, kmsg.Request) (kmsg.Response, error)
	Fenced    func() bool                 // reports whether this broker is fenced
	Settled   func() error                // records durably that the promotion is over
	Known     func() consensus.Membership // the members as this node's own replica knows them
	Log       *slog.Logger

	promoted bool
}

// Run returns nil when the replica has its final role or ctx ends. It fails only if Settled
// does.
func (p *Promotion) Run(ctx context.Context) error {
	tick := time.NewTicker(learnerPause)
	defer tick.Stop()
	for failing := false; ; {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return nil
		}
		if p.Fenced() {
			continue // only a running broker should vote
		}
		done, err := p.step(ctx)
		switch {
		case done:
			if err := p.Settled(); err != nil {
				return fmt.Errorf("record that this node's replica has joined: %w", err)
			}
			return nil
		case err != nil && !failing:
			p.Log.Warn("this node's replica has not finished joining; retrying", "replica", p.Self.ReplicaID, "error", err)
		}
		failing = err != nil
	}
}

// step fetches the members and requests the next change. It reports whether no change was needed.
func (p *Promotion) step(ctx context.Context) (done bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, promotionWait+requestTimeout)
	defer cancel()
	members, err := askQuorum(ctx, p.AskLeader)
	if err != nil {
		return false, err
	}
	self, voters, former := p.classify(members)
	switch {
	case self.Role == 0:
		return false, errors.New("this node's replica is not a member of the metadata log")
	case self.Role != consensus.Voter && !p.promoted && p.Role != Observer && (voters < maxVoters || p.Role == Voter):
		err = p.promote(ctx, self)
		p.promoted = err == nil
		return false, err
	case len(former) > 0:
		return false, p.remove(ctx, former[0])
	case self.Role == consensus.Voter && !p.knowsItVotes():
		return false, nil // until then it would not stand for election if the leader failed
	}
	p.Log.Info("this node's replica has finished joining", "replica", p.Self.ReplicaID, "role", self.Role.String())
	return true, nil
}

func (p *Promotion) knowsItVotes() bool {
	self, _ := find(p.Known().Members, p.Self.ReplicaID)
	return self.Role == consensus.Voter
}

// classify splits the members into this replica, the number of voters on other brokers, and this broker's former replicas.
func (p *Promotion) classify(members []consensus.Member) (self consensus.Member, voters int, former []consensus.Member) {
	for _, m := range members {
		switch {
		case m.ReplicaID == p.Self.ReplicaID:
			self = m
		case m.BrokerID == p.Self.BrokerID:
			former = append(former, m)
		case m.Role == consensus.Voter:
			voters++
		}
	}
	return self, voters, former
}

func (p *Promotion) promote(ctx context.Context, self consensus.Member) error {
	self.Address = cmp.Or(self.Address, p.Self.Address) // a switch of backends changes the port
	req, err := addVoterRequest(p.ClusterID, self)
	if err != nil {
		return err
	}
	req.TimeoutMillis = int32(promotionWait.Milliseconds())
	answer, err := p.AskLeader(ctx, req)
	if err != nil {
		return err
	}
	resp, ok := answer.(*kmsg.AddRaftVoterResponse)
	if !ok {
		return fmt.Errorf("unexpected response %T to AddRaftVoter", answer)
	}
	return responseError(resp.ErrorCode, resp.ErrorMessage)
}

func (p *Promotion) remove(ctx context.Context, m consensus.Member) error {
	p.Log.Info("removing this node's previous replica", "replica", m.ReplicaID)
	answer, err := p.AskLeader(ctx, removeVoterRequest(p.ClusterID, m))
	if err != nil {
		return err
	}
	resp, ok := answer.(*kmsg.RemoveRaftVoterResponse)
	if !ok {
		return fmt.Errorf("unexpected response %T to RemoveRaftVoter", answer)
	}
	return responseError(resp.ErrorCode, resp.ErrorMessage)
}
