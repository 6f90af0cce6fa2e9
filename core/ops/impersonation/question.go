package impersonation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/quorate/quorate/core/cluster/interbroker"
)

// Question is something that every node can answer about itself. Args and Result travel as JSON.
type Question[Args, Result any] struct {
	dialer *Dialer
	name   string
	answer func(context.Context, Args) (Result, error)
}

// NewQuestion makes this node answer a question. It must be called before the broker runs. Each question has its own
// connections, so a slow one delays no other.
func NewQuestion[Args, Result any](d *Dialer, name string, answer func(context.Context, Args) (Result, error)) *Question[Args, Result] {
	interbroker.Handle(d.cfg.Calls, name, answer)
	return &Question[Args, Result]{dialer: d, name: name, answer: answer}
}

// Ask returns one broker's answer. This node answers without the network, and without copying.
func (q *Question[Args, Result]) Ask(ctx context.Context, broker int32, args Args) (result Result, err error) {
	d := q.dialer
	if broker == d.cfg.BrokerID {
		return q.answer(ctx, args)
	}
	alive, release := d.watches.watch(broker)
	defer release()
	if alive.Err() != nil {
		return result, context.Cause(alive)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(alive, cancel)()
	_, err = d.cfg.Peers.Call(ctx, broker, q.name, q.name, args, &result)
	switch {
	case err == nil:
		return result, nil
	case alive.Err() != nil:
		return result, context.Cause(alive)
	case errors.Is(err, interbroker.ErrUnreachable):
		return result, fmt.Errorf("broker %d is %w: cannot connect to it", broker, ErrUnreachable)
	case errors.Is(err, interbroker.ErrUncertain):
		return result, fmt.Errorf("broker %d is %w: it did not answer", broker, ErrUnreachable)
	}
	return result, fmt.Errorf("broker %d: %w", broker, err)
}

// Reply is a broker's answer, or the reason why there is none.
type Reply[Result any] struct {
	Broker int32
	Value  Result
	Err    error
}

// AskAll asks this node and every registered broker at once, including fenced ones. The replies are ordered by broker.
func (q *Question[Args, Result]) AskAll(ctx context.Context, args Args) []Reply[Result] {
	self := q.dialer.cfg.BrokerID
	replies := []Reply[Result]{{Broker: self}}
	for b := range q.dialer.cfg.Image().Brokers() {
		if b.ID != self {
			replies = append(replies, Reply[Result]{Broker: b.ID})
		}
	}
	slices.SortFunc(replies, func(a, b Reply[Result]) int { return cmp.Compare(a.Broker, b.Broker) })
	var wg sync.WaitGroup
	for i := range replies {
		r := &replies[i]
		wg.Go(func() { r.Value, r.Err = q.Ask(ctx, r.Broker, args) })
	}
	wg.Wait()
	return replies
}
