package etcdraft

import (
	"math/rand/v2"
	"slices"
	"time"

	"go.etcd.io/raft/v3"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/detector"
)

// maxCampaigns is how many times a replica campaigns before it falls back to the
// election timeout.
const maxCampaigns = 4

// candidacy schedules this replica's campaigns after its leader has died, or when its group is new. The zero value
// schedules none. It belongs to the loop.
type candidacy struct {
	at       time.Time
	attempts int // campaigns so far
	gone     uint64
	term     uint64 // the newest term that the schedule allows for
	founding int    // pre-votes that are left for the first election of a new group
}

// foundingCampaigns is for how many heartbeat intervals a new group's first member asks for pre-votes. The others open
// the group a little later, and until then they ignore it.
const foundingCampaigns = 100

// found makes the first member of a new group for topics campaign at once. It is the preferred leader, and producers
// are waiting.
func (c *candidacy) found(n *node) {
	first := n.link.hints
	if n.link.group != uint64(consensus.Metadata) && n.durableTerm == 0 && len(first) > 1 && first[0].ReplicaID == n.self {
		c.founding, c.at = foundingCampaigns, time.Now()
	}
}

// forgetLeader reports whether gone was this replica's leader. If so, it lets raft grant
// votes immediately and schedules a campaign. A false alarm is harmless: a pre-vote needs
// a majority that has forgotten the leader, and the next heartbeat restores it.
func (c *candidacy) forgetLeader(n *node, gone uint64) bool {
	status := n.BasicStatus()
	if status.RaftState != raft.StateFollower || status.Lead != gone {
		return false
	}
	if err := n.ForgetLeader(); err != nil {
		n.log.Warn("forget the leader", "error", err)
		return false
	}
	*c = candidacy{gone: gone, term: status.GetTerm()}
	c.at = c.nextCampaign(n)
	return true
}

// nextCampaign returns when this replica may campaign, or the zero time if it is not a
// voter.
func (c *candidacy) nextCampaign(n *node) time.Time {
	voters := n.history.current().Voters
	if !slices.Contains(voters, n.self) {
		return time.Time{}
	}
	return time.Now().Add(detector.Turn(n.self, c.gone, voters, n.timing.heartbeat))
}

// campaignIfDue campaigns if it is this replica's turn and there is still no leader. Two busy
// replicas may split the vote, so it schedules a retry after the other voters' turns.
//
// A replica skips its turn while another's election is under way. It could otherwise depose the
// winner, whose followers would then refuse to vote until their election timeout.
func (c *candidacy) campaignIfDue(n *node, now time.Time) {
	if c.at.IsZero() || now.Before(c.at) {
		return
	}
	status := n.BasicStatus()
	if status.Lead != raft.None || c.attempts == maxCampaigns || (c.founding > 0 && status.GetTerm() > 0) {
		*c = candidacy{}
		return
	}
	if c.founding > 0 {
		if c.founding, c.at = c.founding-1, now.Add(n.timing.heartbeat); c.founding == 0 {
			*c = candidacy{}
		}
		n.campaign()
		return
	}
	if c.at = c.nextCampaign(n); c.at.IsZero() {
		return
	}
	round := time.Duration(len(n.history.current().Voters)) * n.timing.heartbeat
	c.at = c.at.Add(round + rand.N(round))
	yield := status.GetTerm() > c.term && status.RaftState == raft.StateFollower
	c.term = status.GetTerm()
	if yield {
		return
	}
	c.attempts++
	n.campaign()
}
