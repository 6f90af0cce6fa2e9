package share

import (
	"context"
	"sync"
	"time"

	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/coordinator/share/statestore"
	"github.com/quorate/quorate/protocol/grouplag"
)

// EndsCall is the name under which brokers ask each other for the ends of partitions.
const EndsCall = "share.ends"

// endsTimeout is how long a frozen leader may delay the lag of the other partitions.
const endsTimeout = 2 * time.Second

// Ends finds both ends of partitions anywhere in the cluster, from which a coordinator computes lag.
type Ends struct {
	Self     int32
	Replicas Replicas
	Peers    interbroker.Caller
	Leader   func(statestore.Key) int32 // negative if there is none
}

// Local answers EndsCall with the end of each partition, or -1 if this broker does not lead it. Their start offsets
// follow in the same list.
func (e Ends) Local(_ context.Context, keys []statestore.Key) ([]int64, error) {
	ends := make([]int64, 2*len(keys))
	for i, key := range keys {
		ends[i] = -1
		if p, err := e.Replicas(key.Topic, key.Partition); err == nil {
			if s := p.State(); s.Leader {
				ends[i], ends[len(keys)+i] = s.HighWatermark, s.Start
			}
		}
	}
	return ends, nil
}

// Ends asks the leaders. It omits the partitions whose leader does not answer, so that their lag is unknown.
func (e Ends) Ends(ctx context.Context, keys []statestore.Key) map[statestore.Key]grouplag.Log {
	ctx, cancel := context.WithTimeout(ctx, endsTimeout)
	defer cancel()
	byLeader := map[int32][]statestore.Key{}
	for _, key := range keys {
		if leader := e.Leader(key); leader >= 0 {
			byLeader[leader] = append(byLeader[leader], key)
		}
	}
	var mu sync.Mutex
	var asking sync.WaitGroup
	found := make(map[statestore.Key]grouplag.Log, len(keys))
	for leader, keys := range byLeader {
		asking.Go(func() {
			ends, err := e.ask(ctx, leader, keys)
			if err != nil || len(ends) != 2*len(keys) {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			for i, key := range keys {
				log := grouplag.Log{Start: ends[len(keys)+i], End: ends[i]}
				if log.End >= 0 {
					found[key] = log
				}
			}
		})
	}
	asking.Wait()
	return found
}

func (e Ends) ask(ctx context.Context, leader int32, keys []statestore.Key) (ends []int64, err error) {
	if leader == e.Self {
		return e.Local(ctx, keys)
	}
	_, err = e.Peers.Call(ctx, leader, "share-ends", EndsCall, keys, &ends)
	return ends, err
}
