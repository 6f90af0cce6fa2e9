package loglet

import (
	"context"
	"sync/atomic"
	"time"
)

// wake signals a channel of capacity 1 without blocking.
func wake(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// A caller runs calls that may block, one at a time, for a goroutine that must not. Only the newest waiting call is
// kept: each states all that there is to say, and is repeated while it is needed.
type caller struct {
	next atomic.Pointer[func(context.Context)]
	kick chan struct{}
}

func newCaller() *caller { return &caller{kick: make(chan struct{}, 1)} }

func (c *caller) post(call func(context.Context)) {
	c.next.Store(&call)
	wake(c.kick)
}

// run gives each call a time limit, and returns when ctx ends.
func (c *caller) run(ctx context.Context, limit time.Duration) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.kick:
		}
		if call := c.next.Swap(nil); call != nil {
			ctx, cancel := context.WithTimeout(ctx, limit)
			(*call)(ctx)
			cancel()
		}
	}
}
