package txn

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol"
)

// blocks is a controller that returns its responses in order. A nil response is a timeout.
type blocks []*kmsg.AllocateProducerIDsResponse

func (b *blocks) Do(context.Context, kmsg.Request) (kmsg.Response, error) {
	time.Sleep(time.Millisecond) // concurrent callers queue up meanwhile
	next := (*b)[0]
	*b = (*b)[1:]
	if next == nil {
		return nil, context.DeadlineExceeded
	}
	return next, nil
}

func TestConcurrentProducersShareBlocksOfIDs(t *testing.T) {
	scenario(t, func(t *testing.T, b *broker) {
		controller := blocks{{ProducerIDStart: 10, ProducerIDLen: 3}, {ProducerIDStart: 50, ProducerIDLen: 3}}
		b.newID = newProducerIDs(allocator(1, b.images, &controller)).take
		got := make([]int64, 5)
		var producers sync.WaitGroup
		for i := range got {
			producers.Go(func() { got[i] = b.InitProducerID(t.Context(), kmsg.NewPtrInitProducerIDRequest()).ProducerID })
		}
		producers.Wait()
		slices.Sort(got)
		if want := []int64{10, 11, 12, 50, 51}; !slices.Equal(got, want) {
			t.Errorf("got ids %v, want %v", got, want)
		}
	})
}

func TestFailedAllocationIsRetriable(t *testing.T) {
	scenario(t, func(t *testing.T, b *broker) {
		for name, resp := range map[string]*kmsg.AllocateProducerIDsResponse{
			"timeout":     nil,
			"refusal":     {ErrorCode: int16(protocol.StaleBrokerEpoch), ProducerIDLen: 1},
			"empty block": {},
		} {
			b.newID = newProducerIDs(allocator(1, b.images, &blocks{resp, {ProducerIDLen: 1}})).take
			want(t, name, b.client(name, true).init(), protocol.CoordinatorLoadInProgress)
			want(t, "retry after "+name, b.client(name, true).init(), protocol.None)
		}
	})
}

func TestReservedIDsOutlastTheController(t *testing.T) {
	scenario(t, func(t *testing.T, b *broker) {
		var away atomic.Bool
		var given atomic.Int64
		b.ids = newProducerIDs(func(context.Context) (int64, int32, error) {
			if away.Load() {
				return 0, 0, context.DeadlineExceeded
			}
			return 100 * given.Add(1), 4, nil
		})
		b.newID = b.ids.take
		wantIDs := func(when string, ids ...int64) {
			t.Helper()
			for _, id := range ids {
				if got := b.InitProducerID(t.Context(), kmsg.NewPtrInitProducerIDRequest()).ProducerID; got != id {
					t.Fatalf("%s: got id %d, want %d", when, got, id)
				}
				synctest.Wait()
			}
		}
		wantWait := func(want time.Duration) {
			t.Helper()
			began := time.Now()
			b.AwaitIDs(t.Context())
			if got := time.Since(began); got != want {
				t.Errorf("the start was delayed by %v, want %v", got, want)
			}
		}
		wantWait(firstBlockWait)
		go b.ReserveIDs(t.Context())
		wantWait(0)

		away.Store(true)
		wantIDs("after a start", 100, 101, 102, 103, none)

		away.Store(false)
		time.Sleep(reservePause)
		synctest.Wait()
		wantIDs("with a controller", 200)
		if given.Load() != 2 {
			t.Errorf("%d blocks were fetched, although more than half of the second is left", given.Load())
		}
		wantIDs("with a controller", 201)
		away.Store(true)
		wantIDs("near the end of a block", 202, 203, 300, 301, 302, 303, none)
	})
}
