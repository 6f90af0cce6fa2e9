package host

import (
	"context"
	"fmt"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensuspb"
	"github.com/quorate/quorate/consensus/internal/wire"
)

// Redirect closes a group and opens it again with its members' current addresses, for when the stored ones keep it from
// electing a leader. The members are passed without roles, which tells them from a list of initial members. A backend
// may ignore them, and forgets them when the group is next opened.
func (c *client) Redirect(ctx context.Context, id consensus.GroupID, members []consensus.Member) error {
	g, _ := c.groups.get(id)
	if g == nil {
		return fmt.Errorf("redirect group %d: %w", id, consensus.ErrGroupNotFound)
	}
	if err := g.take(ctx); err != nil {
		return err
	}
	defer g.release()
	s, err := c.current()
	if err != nil {
		return fmt.Errorf("redirect group %d: %w", id, err)
	}
	spec := g.spec
	spec.Mode, spec.Members = consensus.OpenRecover, nil
	for _, m := range members {
		spec.Members = append(spec.Members, consensus.Member{ReplicaID: m.ReplicaID, BrokerID: m.BrokerID, Address: m.Address})
	}
	if _, err = s.rpc.CloseGroup(ctx, &consensuspb.CloseGroupRequest{GroupId: uint64(id)}); err == nil {
		_, err = s.rpc.OpenGroup(ctx, wire.GroupSpecToProto(spec))
	}
	if err != nil {
		err = callError(ctx, fmt.Sprintf("redirect group %d", id), err)
		c.failures.add(id, err) // the repair opens it as before
		return err
	}
	g.opened.wake()
	return nil
}
