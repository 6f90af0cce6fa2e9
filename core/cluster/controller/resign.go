package controller

import (
	"context"
	"slices"

	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

// ResignCall is the name of the call that takes a Resignation to the controller. Controller.Resign answers it.
const ResignCall = "partition.resign"

// A Resignation is a damaged leader's request to be replaced. It stays in the ISR, because it can still store records.
type Resignation struct {
	Topic                                     metadata.UUID
	Partition, Leader, LeaderEpoch, Successor int32
}

// Resign decides on a resignation, and returns the index at which the outcome is visible. The errors are those of Handle.
func (c *Controller) Resign(ctx context.Context, resignation Resignation) (index uint64, err error) {
	t := c.active.Load()
	if t == nil {
		return 0, errNotController()
	}
	a := &ask{resignation: &resignation, answer: make(chan answer, 1)}
	if _, err := t.post(ctx, a); err != nil {
		return 0, err
	}
	got := t.await(ctx, a)
	return got.index, got.err
}

func (e *elector) resign(s *Resignation) error {
	p := e.draft.delta.Partition(s.Topic, s.Partition)
	switch {
	case p == nil || p.OnLoglet() || p.Leader != s.Leader || p.LeaderEpoch != s.LeaderEpoch:
		return protocol.Errorf(protocol.FencedLeaderEpoch, "broker %d no longer leads the partition in epoch %d", s.Leader, s.LeaderEpoch)
	case !slices.Contains(p.ISR, s.Successor) || !up(e.draft.delta, s.Successor) || sidelined(e.draft.delta, s.Successor):
		return protocol.Errorf(protocol.EligibleLeadersNotAvailable, "broker %d is down, sidelined or not in sync", s.Successor)
	}
	return e.draft.stage(metadata.PartitionChangeRecord{TopicID: s.Topic, Partition: s.Partition, Leader: &s.Successor})
}

// Resigner sends the resignations of a Client's broker.
type Resigner struct {
	Client *Client
	interbroker.Caller
}

// Resign tries once, and returns when this broker's image shows the successor.
func (r Resigner) Resign(ctx context.Context, topic metadata.UUID, partition, leaderEpoch, successor int32) (err error) {
	c, index := r.Client, uint64(0)
	resignation := Resignation{topic, partition, c.self, leaderEpoch, successor}
	switch id, ok := c.leader(); {
	case !ok:
		err = errNoLeader
	case id == c.self:
		index, err = c.controller.Resign(ctx, resignation)
	default:
		_, err = r.Call(ctx, id, reportLane, ResignCall, resignation, &index)
	}
	if err != nil {
		return err
	}
	return c.images.AwaitIndex(ctx, index)
}
