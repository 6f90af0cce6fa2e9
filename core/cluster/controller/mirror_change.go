package controller

import (
	"context"
	"fmt"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/protocol/adminrpc/backups"
)

// MirrorCall is the name of the call that takes a MirrorChange to the controller. Controller.ChangeMirror answers it.
const MirrorCall = "mirror.change"

const mirrorLane = "mirror-changes"

// MirrorChange changes one mirror. Besides Source, one field of the first group is set.
type MirrorChange struct {
	Source    string
	Put       *metadata.Mirror `json:",omitempty"`
	Topics    []SourceTopic    `json:",omitempty"`
	Positions []PositionChange `json:",omitempty"`
	Pause     *MirrorPause     `json:",omitempty"`
	Promote   []PromotedTopic  `json:",omitempty"`
	Rules     []MirroredRule   `json:",omitempty"`
	Groups    []GroupChange    `json:",omitempty"`
	Delete    *MirrorDeletion  `json:",omitempty"`
	Restore   *backups.Change  `json:",omitempty"` // only for metadata.RestoreSource

	// With Put, Reopen makes a mirror that was taken over copy again, and Recopy forgets the promotions of deleted topics.
	Reopen bool     `json:",omitempty"`
	Recopy []string `json:",omitempty"`
	// With Groups, DryRun only checks them, and needs no mirror.
	DryRun bool `json:",omitempty"`
}

// SourceTopic is a topic as the source has it. The controller creates its copy, or brings that up to date.
type SourceTopic struct {
	Name                 string
	ID                   metadata.UUID
	Partitions, Replicas int32
	Settings             []string // see metadata.MirrorTopic
}

// PositionChange is ignored unless the partition still has LeaderEpoch and the position Was.
type PositionChange struct {
	Topic                  metadata.UUID
	Partition, LeaderEpoch int32
	Was, Now               metadata.MirrorPosition
}

// MirrorPause pauses or resumes some topics, or without any the whole mirror.
type MirrorPause struct {
	Topics             []string
	Paused, AcceptLoss bool
}

// PromotedTopic names a topic to make writable. LeaderEpochs are those in which its partitions were found complete, or nil.
type PromotedTopic struct {
	ID           metadata.UUID
	LeaderEpochs []int32
	Ends         []int64 // see metadata.PromotedEnds
	KeepRecords  bool    // turns its retention off
}

// MirroredRule adds or removes an ACL or a quota, and the mark that makes it the mirror's.
type MirroredRule struct {
	Mark  string
	ACL   *metadata.ACLRecord         `json:",omitempty"`
	Quota *metadata.ClientQuotaRecord `json:",omitempty"`
}

// GroupChange changes some settings of a group together. A nil value removes one.
type GroupChange struct {
	Group  string
	Values map[string]*string
}

// MirrorDeletion removes a mirror, and its remaining topics if Topics is set.
type MirrorDeletion struct{ Topics bool }

// MirrorOutcome is the result of a MirrorChange.
type MirrorOutcome struct {
	Index   uint64   // at which it is visible
	Refused []string // why some of its Topics were left as they are; for Groups, one entry each, empty if it is accepted
}

type mirrorAsk struct {
	change  MirrorChange
	refused []string
}

// ActiveTerm returns the term in which this controller decides, if it does.
func (c *Controller) ActiveTerm() (term uint64, active bool) {
	if t := c.active.Load(); t != nil {
		return t.number, true
	}
	return 0, false
}

// ChangeMirror decides on a change. The errors are those of Handle, and refusals.
func (c *Controller) ChangeMirror(ctx context.Context, change MirrorChange) (MirrorOutcome, error) {
	t := c.active.Load()
	if t == nil {
		return MirrorOutcome{}, errNotController()
	}
	a := &ask{mirror: &mirrorAsk{change: change}, answer: make(chan answer, 1)}
	if _, err := t.post(ctx, a); err != nil {
		return MirrorOutcome{}, err
	}
	got := t.await(ctx, a)
	if got.err != nil {
		return MirrorOutcome{}, got.err
	}
	return MirrorOutcome{Index: got.index, Refused: a.mirror.refused}, nil
}

// ChangeMirror looks for the controller until ctx ends, and returns once this broker's image shows the outcome.
func (r Reporter) ChangeMirror(ctx context.Context, change MirrorChange) (out MirrorOutcome, err error) {
	for {
		switch id, ok := r.leader(); {
		case !ok:
			err = errNoLeader
		case id == r.self:
			out, err = r.controller.ChangeMirror(ctx, change)
		default:
			_, err = r.Peers.Call(ctx, id, mirrorLane, MirrorCall, change, &out)
		}
		if err == nil {
			return out, r.images.AwaitIndex(ctx, out.Index)
		}
		if !canRetry(nil, err) {
			return out, asAnswer(err)
		}
		sleep.For(ctx, retryPause)
		if ctx.Err() != nil {
			return out, fmt.Errorf("%w: %w", ErrNoController, err)
		}
	}
}
