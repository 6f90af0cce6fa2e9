// Package membership implements the parts of consensus.MembershipChanger and
// consensus.LeadershipTransferer that do not depend on the consensus library.
package membership

import (
	"context"
	"fmt"
	"slices"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/watched"
)

// CheckChange returns consensus.ErrInvalidArgument if c does not apply to the current
// members. The backend still has to check its limits and refuse unknown operations.
func CheckChange(current []consensus.Member, c consensus.Change) error {
	id := c.Member.ReplicaID
	i := slices.IndexFunc(current, func(m consensus.Member) bool { return m.ReplicaID == id })
	var problem string
	switch {
	case id == consensus.NoLeader:
		problem = "has an invalid id"
	case c.Op == consensus.AddLearner && i >= 0:
		problem = "is a member already"
	case c.Op != consensus.AddLearner && i < 0:
		problem = "is not a member"
	case c.Op == consensus.Promote && current[i].Role == consensus.Voter:
		problem = "is a voter already"
	case c.Op == consensus.Demote && current[i].Role != consensus.Voter:
		problem = "is not a voter"
	case (c.Op == consensus.AddLearner || c.Op == consensus.SetAddress) && c.Member.Address == "":
		problem = "needs an address"
	default:
		return nil
	}
	return fmt.Errorf("%w: replica %d %s", consensus.ErrInvalidArgument, id, problem)
}

// AwaitTransfer waits for a leader in a term after term, and returns nil if it is target.
// Otherwise it returns consensus.ErrLeadershipLost. It returns consensus.ErrTimeout when
// ctx ends, and consensus.ErrShuttingDown when stopped is closed.
func AwaitTransfer(ctx context.Context, leadership *watched.Value[consensus.Leadership], stopped <-chan struct{}, term, target uint64) error {
	for {
		l, changed := leadership.Get()
		if l.Term > term && l.Leader != consensus.NoLeader {
			if l.Leader != target {
				return fmt.Errorf("%w: replica %d was elected instead", consensus.ErrLeadershipLost, l.Leader)
			}
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", consensus.ErrTimeout, ctx.Err())
		case <-stopped:
			return consensus.ErrShuttingDown
		}
	}
}
