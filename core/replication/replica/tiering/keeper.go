package tiering

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/tier"
	"github.com/quorate/quorate/protocol"
)

// ProducersCall is the name of the call that Service.Producers answers.
const ProducersCall = "tier.producers"

// ProducersRequest asks a leader for the producer state at the end of the tiered records.
type ProducersRequest struct {
	metadata.TierKey
	LeaderEpoch int32
	Offset      int64
}

// Producers answers ProducersCall with a producer snapshot.
func (s *Service) Producers(_ context.Context, req ProducersRequest) (_ struct{}, snapshot []byte, err error) {
	s.mu.Lock()
	t := s.tasks[req.TierKey]
	s.mu.Unlock()
	if t != nil {
		if r, ok := t.owner.Replica(); ok && r.Leads && !r.Withheld && r.LeaderEpoch == req.LeaderEpoch {
			snapshot, err = r.Log.ProducersAt(req.Offset)
			return struct{}{}, snapshot, err
		}
	}
	return struct{}{}, nil, protocol.Errorf(protocol.NotLeaderOrFollower, "it does not lead the partition in epoch %d", req.LeaderEpoch)
}

// keeper adjusts the local log to the pointer, on every replica.
type keeper struct {
	*partition
	failures backoff
	skips    atomic.Bool // the leader has told this follower to skip the tiered records
	failure  atomic.Pointer[failure]
}

func (k *keeper) step(ctx context.Context) time.Duration {
	err := k.adjust(ctx)
	if err == nil {
		k.failures = 0
		k.failure.Store(nil)
		k.skips.Store(false) // the follower asks again if it has to
		return never
	}
	k.failure.Store(&failure{err, time.Now()})
	if ctx.Err() == nil && k.restarts.allow() {
		k.logger.Warn("cannot start the replica at the end of its tiered records; retrying", "error", err)
	}
	return k.failures.next()
}

func (k *keeper) adjust(ctx context.Context) error {
	r, ok := k.owner.Replica()
	p := r.Pointer
	switch {
	case !ok, p != nil && p.Era != k.Images.Current().TierEra():
		return nil
	case p == nil:
	case r.Withheld && !Continues(r.Log, p), !r.Leads && k.skips.Load() && r.Log.End() < p.End:
		producers, err := k.producers(ctx, r)
		if err == nil {
			err = k.owner.Restart(r.LeaderEpoch, p, producers)
		}
		if err != nil {
			return err
		}
	}
	if r.Withheld {
		k.owner.Release(r.LeaderEpoch)
	}
	if p != nil {
		k.owner.Trim(ctx)
	}
	return nil
}

// producers returns the producer state at the pointer's end. A follower asks its leader first, so that it can
// join the ISR while the store fails.
func (k *keeper) producers(ctx context.Context, r Replica) ([]byte, error) {
	var refusal error
	if !r.Leads {
		limited, cancel := context.WithTimeout(ctx, callTimeout)
		snapshot, err := k.Cluster.Call(limited, r.Leader, ProducersCall, ProducersCall, ProducersRequest{k.key, r.LeaderEpoch, r.Pointer.End}, &struct{}{})
		cancel()
		if err == nil {
			return snapshot, nil
		}
		refusal = fmt.Errorf("ask broker %d for the producers: %w", r.Leader, err)

		// If the store hangs too, the leader is more likely to recover.
		ctx, cancel = context.WithTimeout(ctx, callTimeout)
		defer cancel()
	}
	if r.Pointer.Start == r.Pointer.End {
		return nil, nil // their records are deleted
	}
	t, err := insist(func() (*tier.Trailer, error) { return tier.Load(ctx, k.Store, k.folder, tier.Ref(r.Pointer.Chunk)) })
	switch {
	case err == nil:
		return t.Producers, nil
	case r.Leads && isLost(err): // without a leader, an operator could not even delete the lost records
		k.logger.Error("the newest chunk is lost; leading without its producer state", "error", err)
		return nil, nil
	}
	return nil, errors.Join(refusal, err)
}
