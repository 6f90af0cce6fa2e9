package txn

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/protocol"
)

// Controller handles requests that only the active controller can decide.
type Controller interface {
	Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error)
}

const (
	// firstBlockWait bounds the delay of a broker's start. The broker may already lead partitions.
	firstBlockWait = time.Second
	// reservePause is the time between attempts to fetch a block ahead of need.
	reservePause = time.Second
)

// ReserveIDs fetches producer ids before they are needed, so that new producers can start while there is no controller.
// Call it once the broker is registered. It returns when ctx ends.
func (c *Coordinator) ReserveIDs(ctx context.Context) {
	for {
		err := c.ids.refill(ctx, (*stock).isLow)
		if ctx.Err() != nil {
			return
		}
		if err != nil {
			if log, ok := c.quiet.Allow(c.log, "reserve"); ok {
				log.Warn("cannot reserve producer ids; retrying", "error", err)
			}
			sleep.For(ctx, reservePause)
			continue
		}
		select {
		case <-c.ids.low:
		case <-ctx.Done():
			return
		}
	}
}

// AwaitIDs waits briefly for the first block of ReserveIDs.
func (c *Coordinator) AwaitIDs(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, firstBlockWait)
	defer cancel()
	select {
	case <-c.ids.stocked:
	case <-ctx.Done():
	}
}

// A block is the producer ids from next up to, but not including, end.
type block struct{ next, end int64 }

// A stock is the unused producer ids of a broker.
type stock struct {
	blocks []block // none is empty
	size   int64   // of the newest block, when it arrived
}

func (s *stock) isEmpty() bool { return len(s.blocks) == 0 }

// isLow reports whether at most half a block is left.
func (s *stock) isLow() bool {
	var left int64
	for _, b := range s.blocks {
		left += b.end - b.next
	}
	return left <= s.size/2
}

// producerIDs hands out producer ids from blocks that the controller gave to
// this broker. A restart discards the rest of them.
type producerIDs struct {
	allocate func(context.Context) (first int64, count int32, err error)

	mu    sync.Mutex // guards stock; never held while a block is fetched
	stock stock

	fetching chan struct{} // a semaphore of size 1: one block at a time
	low      chan struct{} // wakes ReserveIDs
	stocked  chan struct{} // closed when the first block arrives
}

func newProducerIDs(allocate func(context.Context) (int64, int32, error)) *producerIDs {
	return &producerIDs{allocate: allocate, fetching: make(chan struct{}, 1), low: make(chan struct{}, 1), stocked: make(chan struct{})}
}

// take returns a producer id that has never been used in the cluster.
func (p *producerIDs) take(ctx context.Context) (int64, error) {
	for {
		if id, ok := p.fromStock(); ok {
			return id, nil
		}
		if err := p.refill(ctx, (*stock).isEmpty); err != nil {
			return 0, err
		}
	}
}

func (p *producerIDs) fromStock() (int64, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.stock.isEmpty() {
		return 0, false
	}
	oldest := &p.stock.blocks[0]
	id := oldest.next
	oldest.next++
	if oldest.next == oldest.end {
		p.stock.blocks = p.stock.blocks[1:]
	}
	if p.stock.isLow() {
		select {
		case p.low <- struct{}{}:
		default:
		}
	}
	return id, true
}

// refill fetches a block if the stock needs one. It checks that in its turn, because another caller may be fetching.
func (p *producerIDs) refill(ctx context.Context, needsBlock func(*stock) bool) error {
	select {
	case p.fetching <- struct{}{}:
		defer func() { <-p.fetching }()
	case <-ctx.Done():
		return ctx.Err()
	}
	p.mu.Lock()
	needed := needsBlock(&p.stock)
	p.mu.Unlock()
	if !needed {
		return nil
	}
	first, count, err := p.allocate(ctx)
	if err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.stock.size == 0 {
		close(p.stocked)
	}
	p.stock.size = int64(count)
	p.stock.blocks = append(p.stock.blocks, block{first, first + int64(count)})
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
		given, ok := resp.(*kmsg.AllocateProducerIDsResponse)
		if !ok {
			return 0, 0, fmt.Errorf("allocate producer ids: unexpected response %T", resp)
		}
		if given.ErrorCode != 0 {
			return 0, 0, protocol.Errorf(protocol.ErrorCode(given.ErrorCode), "allocate producer ids")
		}
		if given.ProducerIDLen <= 0 {
			return 0, 0, fmt.Errorf("allocate producer ids: got a block of %d", given.ProducerIDLen)
		}
		return given.ProducerIDStart, given.ProducerIDLen, nil
	}
}
