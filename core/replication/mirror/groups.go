package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/core/replication/mirror/copier"
	"github.com/quorate/quorate/core/replication/mirror/offsetmessages"
	"github.com/quorate/quorate/core/replication/mirror/source"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
)

const (
	groupsPerCall      = 50
	coordinatorTimeout = 10 * time.Second
	// A coordinator that has just been elected needs a moment.
	coordinatorTries = 5
	coordinatorPause = 200 * time.Millisecond
)

// groupCopy is a group on its way to its coordinator.
type groupCopy struct {
	status  mirrors.Group
	offsets offsetmessages.Group
	err     error
	// occupied means that it has offsets of its own here, so it may be another application's group with the same name.
	occupied bool
}

func newGroupCopy(g *source.Group) *groupCopy {
	return &groupCopy{status: mirrors.Group{Name: g.Name, Active: g.Active}, offsets: offsetmessages.Group{Name: g.Name, Share: g.Share}, err: g.Err}
}

// deliverable returns the groups that have offsets to copy, and have not failed.
func deliverable(all []*groupCopy) []*groupCopy {
	return slices.DeleteFunc(slices.Clone(all), func(c *groupCopy) bool { return c.err != nil || len(c.offsets.Offsets) == 0 })
}

// copyOffsets copies the groups' offsets in the reported partitions, and their settings. With final, an offset in an open transaction is a failure.
func (v *visit) copyOffsets(ctx context.Context, reports map[copier.ID]copier.Report, final bool) (groups []mirrors.Group) {
	if len(v.groups) == 0 {
		return nil
	}
	term, active := v.cfg.ActiveTerm()
	if !active {
		v.fail(errors.New("the controller has just changed; try again"))
		return nil
	}
	reading := offsetmessages.Reading{Source: v.mirror.Source, Term: term, Number: v.readings.Add(1)}
	theirs, err := v.client.Groups(ctx, v.groups.Match, final)
	v.fail(err)
	var all []*groupCopy
	for _, g := range theirs {
		if c := v.translate(g, reports); c.status.State != "" || c.err != nil {
			all = append(all, c)
		}
	}
	due := deliverable(all)
	for try := 0; try < coordinatorTries && len(due) > 0; try++ {
		sleep.For(ctx, time.Duration(try)*coordinatorPause)
		v.deliver(ctx, reading, due)
		due = slices.DeleteFunc(due, func(c *groupCopy) bool { return c.err == nil || errors.Is(c.err, context.DeadlineExceeded) })
	}
	// The settings come second, because only a coordinator knows whether a group has moved.
	v.copyGroupSettings(ctx, deliverable(all), false)
	if err == nil {
		v.agreed.keepOnly(theirs)
	}
	for _, c := range all {
		if c.err != nil {
			c.status.State, c.status.Reason = mirrors.Failed, text(c.err)
			if _, denied := errors.AsType[*source.DeniedError](c.err); denied {
				c.status.Reason += "; grant it, or leave the group out with 'quorate mirror create --groups'"
			}
			v.fail(fmt.Errorf("group %s: %s", c.status.Name, c.status.Reason))
		}
		groups = append(groups, c.status)
	}
	return groups
}

// translate caps a group's offsets at the high watermarks here. The state is empty if it has none in the reported partitions.
func (v *visit) translate(g *source.Group, reports map[copier.ID]copier.Report) *groupCopy {
	c := newGroupCopy(g)
	img := v.cfg.Images.Current()
	for _, commit := range g.Commits {
		t, how, _ := findTopic(img, commit.Topic)
		r, reported := reports[copier.ID{Topic: how.TopicID, Partition: commit.Number}]
		if !reported {
			if _, listed := v.layout.Topics[commit.Topic]; listed && v.owns(img, commit.Topic) && !v.promoted(img, commit.Topic) {
				c.status.State, c.status.Reason = mirrors.Behind, fmt.Sprintf("%v does not exist here yet", commit.Key)
			}
			continue
		}
		_, replaced := v.layout.Original(v.mirror, t, how)
		c.status.State = cmp.Or(c.status.State, mirrors.Copied)
		switch {
		case commit.Unstable:
			c.err = fmt.Errorf("its offset in %v is part of an open transaction at the source", commit.Key)
		case r.Agreed == nil || replaced != nil: // the offset may belong to another history
			c.status.State, c.status.Reason = mirrors.Behind, fmt.Sprintf("%v is not being copied", commit.Key)
		default:
			if commit.Offset > r.End {
				c.status.State, c.status.Reason = mirrors.Behind, fmt.Sprintf("its offset in %v is %d, and the copy ends at %d", commit.Key, commit.Offset, r.End)
			}
			c.offsets.Offsets = append(c.offsets.Offsets, offsetmessages.Offset{
				Topic: t.ID, Partition: commit.Number, Offset: min(commit.Offset, r.End), Metadata: []byte(commit.Metadata),
			})
		}
	}
	return c
}

// offsetDelivery and stored are the arguments and the results of offsetsCall.
type (
	offsetDelivery struct {
		Index   uint64 // of an image that has the partitions
		Reading offsetmessages.Reading
		Groups  []offsetmessages.Group
	}
	stored struct {
		offsetmessages.Outcome
		Error string
	}
)

// deliver sets the error or the state of each group.
func (v *visit) deliver(ctx context.Context, reading offsetmessages.Reading, groups []*groupCopy) {
	byCoordinator := map[int32][]*groupCopy{}
	for _, c := range groups {
		c.err = errors.New("it has no coordinator here; see 'quorate cluster health'")
		if id := v.cfg.Coordinator(ctx, c.status.Name); id >= 0 {
			byCoordinator[id] = append(byCoordinator[id], c)
		}
	}
	var calls sync.WaitGroup
	for id, own := range byCoordinator {
		calls.Go(func() {
			for some := range slices.Chunk(own, groupsPerCall) {
				v.deliverTo(ctx, id, reading, some)
			}
		})
	}
	calls.Wait()
}

func (v *visit) deliverTo(ctx context.Context, broker int32, reading offsetmessages.Reading, groups []*groupCopy) {
	ctx, cancel := context.WithTimeout(ctx, coordinatorTimeout)
	defer cancel()
	d := offsetDelivery{Index: v.cfg.Images.Current().Index, Reading: reading}
	for _, c := range groups {
		d.Groups = append(d.Groups, c.offsets)
	}
	results, err := on(ctx, v.Service, broker, offsetsCall, v.storeOffsets, d)
	for i, c := range groups {
		switch c.err = cmp.Or(ctx.Err(), err); {
		case c.err != nil:
			c.err = fmt.Errorf("store its offsets on broker %d: %w", broker, c.err)
		case results[i].Error != "":
			c.err = errors.New(results[i].Error)
		case results[i].Moved:
			c.status.State, c.status.Reason = mirrors.Moved, ""
		default:
			c.occupied = results[i].Occupied
		}
	}
}

func (s *Service) storeOffsets(ctx context.Context, d offsetDelivery) ([]stored, error) {
	ctx, cancel := context.WithTimeout(ctx, coordinatorTimeout)
	defer cancel()
	s.catchUp(ctx, d.Index)
	if s.cfg.Images.Current().Index < d.Index {
		return nil, fmt.Errorf("the metadata of broker %d is behind", s.cfg.BrokerID)
	}
	results := make([]stored, len(d.Groups))
	var commits sync.WaitGroup // so that they share syncs
	for i, g := range d.Groups {
		commits.Go(func() {
			var err error
			if results[i].Outcome, err = s.cfg.CopyOffsets(ctx, d.Reading, g); err != nil {
				results[i].Error = text(err)
			}
		})
	}
	commits.Wait()
	return results, nil
}
