package tiering

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/log/producer"
	"github.com/quorate/quorate/core/storage/remotelog"
	"github.com/quorate/quorate/protocol"
)

// ProducersRequest asks a leader for the producer state at the end of the tiered records.
type ProducersRequest struct {
	metadata.TierKey
	LeaderEpoch int32
	Offset      int64
}

// Producers answers ProducersCall with a producer snapshot.
func (s *Service) Producers(_ context.Context, req ProducersRequest) (_ struct{}, snapshot []byte, err error) {
	if t := s.task(req.TierKey); t != nil {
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
			err = k.owner.Restart(r.LeaderEpoch, p, producers, k.storeLacksLog(ctx, r))
		}
		if err != nil {
			return err
		}
	}
	if r.Withheld {
		k.owner.Release(r.LeaderEpoch)
	}
	if p != nil {
		k.owner.Trim(ctx, p.Start)
	}
	return nil
}

// followerPatience is how long a follower waits for the store before it skips to the tiered end.
const followerPatience = time.Second

// storeLacksLog reports whether records that a restart would delete must be set aside. A follower checks only the
// trailers that it has time for, so that the store does not delay its return to the ISR.
func (k *keeper) storeLacksLog(ctx context.Context, r Replica) bool {
	if !r.Leads {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, followerPatience)
		defer cancel()
	}
	from := max(r.Log.Start(), r.Pointer.Start)
	stored, err := k.storedUpTo(ctx, r.Pointer, from, min(r.Log.End(), r.Pointer.End), r.Leads)
	return err != nil && (r.Leads || stored == from || ctx.Err() == nil)
}

func isFromBeforeRestore(head *remotelog.Trailer, p *metadata.Tier) bool {
	return eraOf(head.Name) != p.Era && len(producer.OpenIn(head.Producers)) == 0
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
	t, err := k.loadTrailer(ctx, remotelog.Ref(r.Pointer.Chunk))
	switch {
	case err == nil && r.Leads && isFromBeforeRestore(t, r.Pointer):
		return nil, nil // their epochs may be ahead of the restored coordinator's, and would fence its producers
	case err == nil:
		return t.Producers, nil
	case r.Leads && isLost(err): // without a leader, an operator could not even skip the lost records
		k.logger.Error("the newest chunk is lost; leading without its producer state", "error", err)
		return nil, nil
	}
	return nil, errors.Join(refusal, err)
}
