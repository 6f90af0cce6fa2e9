package controller

import (
	"context"
	"fmt"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/grayfailure"
)

// GuardTransfers wraps the client for an operator's commands, so that it refuses to end a leadership that no successor
// could win. Elections would otherwise continue until the slow disk recovers.
func (c *Controller) GuardTransfers(client consensus.Client) consensus.Client {
	return guardedClient{client, c}
}

type guardedClient struct {
	consensus.Client
	controller *Controller
}

func (g guardedClient) TransferLeadership(ctx context.Context, group consensus.GroupID, to uint64) error {
	c := g.controller
	lead, _ := g.LeaderFor(group)
	if leads(lead) && to != lead.Leader && !c.mayTransfer() {
		return fmt.Errorf("%w: a successor would need the vote of a stalled node, which would come too late; start the voters that are down, or mend that node", consensus.ErrNoQuorum)
	}
	return g.Client.TransferLeadership(ctx, group, to)
}

// mayTransfer reports whether a successor can win, with this broker's vote unless it is stalled.
func (c *Controller) mayTransfer() bool {
	o, img := c.cfg.Oversight, c.images.Current()
	if o == nil || len(o.Voters()) == 1 {
		return true
	}
	return o.Verdict().SuccessorCanWin(grayfailure.Election{
		Leader: c.cfg.BrokerID, Voters: brokerIDs(o.Voters()),
		Up: func(id int32) bool { return isUnfenced(img, id) },
	})
}
