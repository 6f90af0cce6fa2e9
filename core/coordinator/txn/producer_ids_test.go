package txn

import (
	"context"
	"slices"
	"sync"
	"testing"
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
