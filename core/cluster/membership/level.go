package membership

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/core/cluster/controller"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

// CheckLevel returns metadata.ErrOlderCluster if n's peers run a cluster at a feature level that this release does not serve.
// A node calls it before it writes anything. It returns nil if no peer can tell within patience; the controller then
// refuses the node later.
func CheckLevel(ctx context.Context, n Node, patience time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	peers, ctx := errgroup.WithContext(ctx)
	for _, id := range Founders(n.Peers) {
		through := n
		through.Peers = map[int32]string{id: n.Peers[id]}
		peers.Go(func() error { // each by itself, so that a silent peer does not hide the others
			err := checkLevelThrough(ctx, through)
			if err == nil {
				cancel()
			}
			if errors.Is(err, metadata.ErrOlderCluster) {
				return err
			}
			return nil
		})
	}
	return peers.Wait()
}

func checkLevelThrough(ctx context.Context, n Node) error {
	j := newJoiner(n, slog.New(slog.DiscardHandler))
	defer j.pool.Close()
	leader, err := j.leader(ctx)
	if err != nil {
		return err
	}
	cluster, err := j.describe(ctx, leader)
	if err != nil {
		return err
	}
	return j.checkLevel(ctx, leader, cluster)
}

// checkLevel returns metadata.ErrOlderCluster if the leader's description shows a level that this release does not serve.
// Any other error means that the level is not known yet.
func (j *joiner) checkLevel(ctx context.Context, leader int32, cluster *kmsg.DescribeClusterResponse) error {
	if !controller.ServesLowerLevel(cluster) {
		return nil
	}
	// A new leader shows old levels while it replays its log, so ask again once its controller is active.
	if err := j.checkController(ctx, leader); err != nil {
		return err
	}
	cluster, err := j.describe(ctx, leader)
	if err != nil || !controller.ServesLowerLevel(cluster) {
		return err
	}
	return fmt.Errorf("node %d at %s leads the cluster with an earlier release, at a lower feature level; %w", leader, j.addresses[leader], metadata.ErrOlderCluster)
}

// checkController returns nil if a broker is the active controller. It sends the heartbeat of no broker, which every release
// answers and none records.
func (j *joiner) checkController(ctx context.Context, broker int32) error {
	req := kmsg.NewPtrBrokerHeartbeatRequest()
	req.BrokerID = -1
	resp, err := joinRoundTrip[*kmsg.BrokerHeartbeatResponse](ctx, j, broker, req)
	if err != nil {
		return err
	}
	if code := protocol.ErrorCode(resp.ErrorCode); code != protocol.BrokerIDNotRegistered && code != protocol.StaleBrokerEpoch {
		return protocol.Errorf(code, "node %d is not the active controller", broker)
	}
	return nil
}
