package log

import "sync"

// syncGroup batches callers of Sync into rounds. Callers that arrive during a round share the next
// round, and one of them runs it. There is no timer.
type syncGroup struct {
	mu      sync.Mutex
	running bool       // a round is running, or next holds an unclaimed token
	next    *syncRound // the round that new callers join; nil if there are none
}

// syncRound is one sync on behalf of several callers.
type syncRound struct {
	token chan struct{} // the receiver runs the round; capacity 1
	done  chan struct{} // closed when the round is over and err is set
	err   error
}

func newSyncRound() *syncRound {
	return &syncRound{token: make(chan struct{}, 1), done: make(chan struct{})}
}

// join returns a round that has not started yet.
func (c *syncGroup) join() *syncRound {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.next == nil {
		c.next = newSyncRound()
	}
	if !c.running {
		c.running = true
		c.next.token <- struct{}{}
	}
	return c.next
}

// run runs r, whose token the caller received, and then releases the next round.
func (c *syncGroup) run(r *syncRound, sync func() error) {
	c.mu.Lock()
	c.next = nil // later callers are too late for r
	c.mu.Unlock()
	r.err = sync()
	c.mu.Lock()
	if c.next != nil {
		c.next.token <- struct{}{}
	} else {
		c.running = false
	}
	c.mu.Unlock()
	close(r.done)
}
