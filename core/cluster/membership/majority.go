package membership

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/sleep"
)

// answerTime is how long the leader waits to hear from the replica of a fenced broker. Such a replica may be running,
// for example while its broker starts.
const answerTime = time.Second

// checkMajority keeps an operator from stopping the cluster. It fails if the changes would leave the running voters
// without a majority, because no further change could then be committed to undo them.
func (s *Steward) checkMajority(ctx context.Context, members []consensus.Member, changes []consensus.Change) error {
	img, down := s.cfg.Images.Current(), map[uint64]bool{}
	for _, m := range members {
		b, ok := img.Broker(m.BrokerID)
		down[m.ReplicaID] = !ok || b.Fenced || b.Replica != 0 && b.Replica != m.ReplicaID
	}
	lead, _ := s.cfg.Log.LeaderFor(consensus.Metadata)
	delete(down, lead.Leader)
	if err := majorityAfter(members, changes, down); err == nil || !sleep.For(ctx, answerTime) {
		return err
	}
	status, err := s.cfg.Log.Status(ctx, consensus.Metadata)
	if err != nil {
		return err
	}
	for _, p := range status.Peers {
		if p.LastContact >= 0 && p.LastContact < answerTime {
			delete(down, p.ReplicaID)
		}
	}
	return majorityAfter(members, changes, down)
}

// majorityAfter fails if at least half of the voters would be down after the changes. It allows changes that make nothing
// worse: those that neither take the vote from a running replica nor give it to one that is down.
func majorityAfter(members []consensus.Member, changes []consensus.Change, down map[uint64]bool) error {
	voters, weakens := map[uint64]bool{}, false
	for _, m := range members {
		if m.Role == consensus.Voter {
			voters[m.ReplicaID] = true
		}
	}
	for _, c := range changes {
		id := c.Member.ReplicaID
		switch {
		case c.Op == consensus.Promote && !voters[id]:
			voters[id], weakens = true, weakens || down[id]
		case (c.Op == consensus.Remove || c.Op == consensus.Demote) && voters[id]:
			delete(voters, id)
			weakens = weakens || !down[id]
		}
	}
	missing := slices.DeleteFunc(slices.Sorted(maps.Keys(voters)), func(id uint64) bool { return !down[id] })
	if !weakens || len(missing) == 0 || 2*len(missing) < len(voters) {
		return nil
	}
	return fmt.Errorf("%w: replica %d is down, so only %d of %d voters would run, and the cluster would stop; check the id with quorate consensus status, or start that replica first",
		consensus.ErrInvalidArgument, missing[0], len(voters)-len(missing), len(voters))
}
