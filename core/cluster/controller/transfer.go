package controller

import (
	"context"
	"fmt"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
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
	if leads(lead) && to != lead.Leader && c.cfg.Oversight != nil && c.stepDownInput(false, c.cfg.SessionTimeout, time.Now()).needsSlowVote() {
		return fmt.Errorf("%w: a successor would need the vote of a stalled node, which would come too late; start the voters that are down, or mend that node", consensus.ErrNoQuorum)
	}
	return g.Client.TransferLeadership(ctx, group, to)
}

// needsSlowVote reports whether a voter is stalled, and the others that are up are no majority.
func (s stepDownInput) needsSlowVote() bool {
	prompt, anySlow := 0, s.slow
	if !s.slow {
		prompt++
	}
	for _, v := range s.others {
		anySlow = anySlow || v.slow
		if v.up {
			prompt++
		}
	}
	return anySlow && len(s.others) > 0 && prompt < metadata.Majority(len(s.others)+1)
}
