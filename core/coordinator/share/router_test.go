package share

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/quorate/quorate/core/coordinator/share/statestore"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/grouplag"
)

// peers answers the calls to other brokers.
type peers func(ctx context.Context, broker int32, lane string, result any) error

func (p peers) Call(ctx context.Context, broker int32, lane, _ string, _, result any) ([]byte, error) {
	return nil, p(ctx, broker, lane, result)
}

func TestRouter(t *testing.T) {
	for coordinator, want := range map[int32]string{-1: "no coordinator", 0: "broker 0 on share-2", 1: "local"} {
		var got string
		r := Router{Self: 1, Local: newMemoryStore(), Coordinator: func(string) (int32, int32) { return coordinator, lanes + 2 }}
		r.Peers = peers(func(_ context.Context, broker int32, lane string, _ any) error {
			got = fmt.Sprintf("broker %d on %s", broker, lane)
			return nil
		})
		switch resp, err := r.ShareProgress(t.Context(), statestore.Request{Loads: []statestore.Load{{}}}); {
		case protocol.CodeOf(err) == protocol.CoordinatorNotAvailable:
			got = "no coordinator"
		case len(resp.Loads) == 1:
			got = "local"
		}
		if got != want {
			t.Errorf("coordinator %d: got %q, want %q", coordinator, got, want)
		}
	}
}

func TestEndsOmitsWhatNoLeaderReports(t *testing.T) {
	withBroker(t, func(b *broker) {
		b.produce(0, 3)
		const healthy, self, frozen = 0, 1, 2
		leaders := []int32{self, self, self, healthy, healthy, frozen, -1}
		e := Ends{Self: self, Replicas: b.find, Leader: func(k statestore.Key) int32 { return leaders[k.Partition] }}
		e.Peers = peers(func(ctx context.Context, broker int32, _ string, result any) error {
			*result.(*[]int64) = []int64{7, -1, 2, 0} // two ends, then their starts
			if broker == frozen {
				<-ctx.Done()
			}
			return ctx.Err()
		})
		var keys []statestore.Key
		for p := range leaders {
			keys = append(keys, key(int32(p)))
		}
		began := time.Now()
		b.want("ends", e.Ends(b.t.Context(), keys), map[statestore.Key]grouplag.Log{key(0): {End: 3}, key(1): {}, key(3): {Start: 2, End: 7}})
		b.want("the wait", time.Since(began), endsTimeout)
		b.deposed.Store(true)
		b.want("on a follower", len(e.Ends(b.t.Context(), keys[:2])), 0)
	})
}
