package share

import (
	"context"
	"strconv"

	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/coordinator/share/statestore"
	"github.com/quorate/quorate/protocol"
)

// lanes is the number of connections to each broker. Answers on one connection keep their order, so a coordinator
// partition that is stalled delays only a part of the groups.
const lanes = 4

// Router is a Store that passes each request to the group's coordinator, on this broker or another.
type Router struct {
	Self  int32
	Local Store
	Peers interbroker.Caller
	// Coordinator returns the broker that coordinates a group, or a negative id, and the partition that holds the group.
	Coordinator func(group string) (broker, partition int32)
}

// ShareProgress implements Store.
func (r Router) ShareProgress(ctx context.Context, req statestore.Request) (resp statestore.Response, err error) {
	switch broker, partition := r.Coordinator(req.Group); {
	case broker < 0:
		return resp, protocol.Errorf(protocol.CoordinatorNotAvailable, "the group has no coordinator")
	case broker == r.Self:
		return r.Local.ShareProgress(ctx, req)
	default:
		_, err = r.Peers.Call(ctx, broker, "share-"+strconv.Itoa(int(partition%lanes)), statestore.Call, req, &resp)
		return resp, err
	}
}
