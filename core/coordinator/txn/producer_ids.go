package txn

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

// Controller handles requests that only the active controller can decide.
type Controller interface {
	Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error)
}

// producerIDs hands out producer ids from a block that the controller gave to
// this broker. A restart discards the rest of the block.
type producerIDs struct {
	allocate func(context.Context) (first int64, count int32, err error)

	mu   sync.Mutex // guards next and end; never held while a block is fetched
	next int64
	end  int64

	fetching chan struct{} // a semaphore of size 1: one block at a time
}

func newProducerIDs(allocate func(context.Context) (int64, int32, error)) *producerIDs {
	return &producerIDs{allocate: allocate, fetching: make(chan struct{}, 1)}
}

// take returns a producer id that has never been used in the cluster.
func (p *producerIDs) take(ctx context.Context) (int64, error) {
	for {
		if id, ok := p.fromBlock(); ok {
			return id, nil
		}
		if err := p.refill(ctx); err != nil {
			return 0, err
		}
	}
}

func (p *producerIDs) fromBlock() (int64, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.next == p.end {
		return 0, false
	}
	p.next++
	return p.next - 1, true
}

// refill fetches the next block, unless another caller has done so meanwhile.
func (p *producerIDs) refill(ctx context.Context) error {
	select {
	case p.fetching <- struct{}{}:
		defer func() { <-p.fetching }()
	case <-ctx.Done():
		return ctx.Err()
	}
	p.mu.Lock()
	filled := p.next < p.end
	p.mu.Unlock()
	if filled {
		return nil
	}
	first, count, err := p.allocate(ctx)
	if err != nil {
		return err
	}
	p.mu.Lock()
	p.next, p.end = first, first+int64(count)
	p.mu.Unlock()
	return nil
}

// allocator returns a function that asks the controller for a block.
func allocator(brokerID int32, images metadata.Images, controller Controller) func(context.Context) (first int64, count int32, err error) {
	return func(ctx context.Context) (first int64, count int32, err error) {
		ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
		defer cancel()
		req := kmsg.NewPtrAllocateProducerIDsRequest()
		req.BrokerID, req.BrokerEpoch = brokerID, -1
		if b, ok := images.Current().Broker(brokerID); ok {
			req.BrokerEpoch = b.Epoch
		}
		resp, err := controller.Do(ctx, req)
		if err != nil {
			return 0, 0, fmt.Errorf("allocate producer ids: %w", err)
		}
		block, ok := resp.(*kmsg.AllocateProducerIDsResponse)
		if !ok {
			return 0, 0, fmt.Errorf("allocate producer ids: unexpected response %T", resp)
		}
		if block.ErrorCode != 0 {
			return 0, 0, protocol.Errorf(protocol.ErrorCode(block.ErrorCode), "allocate producer ids")
		}
		if block.ProducerIDLen <= 0 {
			return 0, 0, fmt.Errorf("allocate producer ids: got a block of %d", block.ProducerIDLen)
		}
		return block.ProducerIDStart, block.ProducerIDLen, nil
	}
}
