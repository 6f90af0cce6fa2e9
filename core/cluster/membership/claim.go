package membership

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/controller"
	"github.com/quorate/quorate/protocol"
)

// ErrReplicaTaken is returned when a founder's replica was removed, or was already used by another data directory.
var ErrReplicaTaken = fmt.Errorf("%w: the founder's replica can no longer be claimed", errRefused)

// Claim lets a founder that starts late take the replica that was reserved for it. The metadata log records n's data
// directory as the owner, so the claim succeeds for only one directory. The members do not change.
// Claim retries until the cluster has a leader or ctx ends.
func Claim(ctx context.Context, n Node, log *slog.Logger) error {
	j := newJoiner(n, log)
	defer j.pool.Close()
	j.admission.Replica = uint64(n.BrokerID)
	return j.retry(ctx, j.claim)
}

func (j *joiner) claim(ctx context.Context) error {
	leader, err := j.leader(ctx)
	if err != nil {
		return fmt.Errorf("a founder that starts late needs a majority of the others: %w", err)
	}
	if member, err := j.fetchMembers(ctx, leader); err != nil {
		return err
	} else if !member {
		return ErrReplicaTaken
	}
	resp, err := joinRoundTrip[*kmsg.BrokerRegistrationResponse](ctx, j, leader, controller.FounderClaim(j.ClusterID, j.BrokerID, j.Directory))
	if err != nil {
		return err
	}
	if protocol.ErrorCode(resp.ErrorCode) == protocol.InvalidVoterKey {
		return ErrReplicaTaken
	}
	return responseError(resp.ErrorCode, nil)
}
