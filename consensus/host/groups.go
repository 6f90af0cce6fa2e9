package host

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensuspb"
	"github.com/quorate/quorate/consensus/internal/wire"
)

// OpenGroup opens a group in addition to those of the Spec. From then on the host reopens it, with OpenRecover, after
// it fails and after every restart of the plugin. The call may be repeated; it returns nil if the group is open
// already. After ErrUnavailable or the end of ctx the group may be open: repeat the call, or call DestroyGroup.
func (c *client) OpenGroup(ctx context.Context, spec consensus.GroupSpec) error {
	g, _, err := c.groups.take(ctx, spec.ID)
	if err != nil {
		return fmt.Errorf("open group %d: %w", spec.ID, err)
	}
	defer g.release()
	s, err := c.current()
	if err != nil {
		return fmt.Errorf("open group %d: %w", spec.ID, err)
	}
	if !g.kept.Load() {
		g.spec = spec
		g.spec.Members = slices.Clone(spec.Members)
	}
	if err := g.open(ctx, s.rpc); err != nil {
		return err
	}
	return c.catalog.add(spec.ID)
}

// open opens the group unless it is open. The caller holds the turn.
func (g *groupState) open(ctx context.Context, rpc consensuspb.ConsensusClient) error {
	spec := g.spec
	if g.kept.Load() {
		spec.Mode = consensus.OpenRecover // starting again from nothing would forget votes
	}
	_, err := rpc.OpenGroup(ctx, wire.GroupSpecToProto(spec))
	if err != nil && !errors.Is(wire.FromStatus(err), consensus.ErrGroupExists) {
		return callError(ctx, "ask the backend to open a group", err)
	}
	g.kept.Store(true)
	g.opened.wake()
	return nil
}

// DestroyGroup deletes a group's data, whether or not the group is open, and ends its subscriptions with
// ErrGroupNotFound. It returns nil if there is no such group. After an error the host no longer reopens the group;
// repeat the call. Groups of the Spec cannot be destroyed.
func (c *client) DestroyGroup(ctx context.Context, id consensus.GroupID) error {
	return c.endGroup(ctx, id, false)
}

// RetireGroup is like DestroyGroup, for a log that has ended for all members. A backend on an external store removes it
// from there (rule E4). The group may be one of the Spec, after which the backend is only good for being stopped.
func (c *client) RetireGroup(ctx context.Context, id consensus.GroupID) error {
	return c.endGroup(ctx, id, true)
}

func (c *client) endGroup(ctx context.Context, id consensus.GroupID, ended bool) error {
	g, added, err := c.groups.take(ctx, id)
	if err != nil {
		return fmt.Errorf("destroy group %d: %w", id, err)
	}
	defer g.release()
	if g.fixed && !ended {
		return fmt.Errorf("destroy group %d: %w: the backend was launched with it", id, consensus.ErrInvalidArgument)
	}
	g.kept.Store(false)
	g.opened.wake()
	listed, err := c.catalog.list()
	if err == nil && (ended || !added || slices.Contains(listed, id)) {
		err = c.destroy(ctx, id, ended)
	}
	if err == nil || added {
		c.groups.remove(g)
	}
	return err
}

func (c *client) destroy(ctx context.Context, id consensus.GroupID, ended bool) error {
	s, err := c.current()
	if err != nil {
		return fmt.Errorf("destroy group %d: %w", id, err)
	}
	req := &consensuspb.DestroyGroupRequest{GroupId: uint64(id), Ended: ended}
	_, err = s.rpc.DestroyGroup(ctx, req)
	if errors.Is(wire.FromStatus(err), consensus.ErrGroupNotFound) {
		// The contract destroys only open groups. OpenJoin works with and without data.
		if _, err = s.rpc.OpenGroup(ctx, wire.GroupSpecToProto(consensus.GroupSpec{ID: id, Mode: consensus.OpenJoin})); err == nil {
			_, err = s.rpc.DestroyGroup(ctx, req)
		}
	}
	if err != nil {
		return callError(ctx, fmt.Sprintf("destroy group %d", id), err)
	}
	return c.catalog.remove(id)
}

// Groups returns the groups that have data, open or not, in ascending order. It does not call the plugin. Groups from
// before Launch are known only if Spec.GroupsDir is set.
func (c *client) Groups(context.Context) ([]consensus.GroupID, error) {
	ids, err := c.catalog.list()
	if err != nil {
		return nil, err
	}
	for id, g := range c.groups.all() {
		if g.kept.Load() {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids), nil
}
