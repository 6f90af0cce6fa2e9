package log

import "sync"

// commits joins callers of Sync into rounds: while one round runs, all who come
// wait for the next, which one of them runs when the first is done. There is no
// timer: how long a round collects is how long the disk works.
type syncGroup struct {
	mu      sync.Mutex
	running bool       // a round runs, or its token waits in next
	next    *syncRound // who comes now joins it; nil if nobody has yet
}

// round is one sync on behalf of everybody who joined.
type syncRound struct {
	token chan struct{} // who takes it runs the round; capacity 1
	done  chan struct{} // closed when the round is over and err is set
	err   error
}

func newSyncRound() *syncRound {
	return &syncRound{token: make(chan struct{}, 1), done: make(chan struct{})}
}

// join returns the round that begins after everything the caller did.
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

// run runs r, whose token the caller took, and hands on to those who came meanwhile.
func (c *syncGroup) run(r *syncRound, sync func() error) {
	c.mu.Lock()
	c.next = nil // from here on others are too late for r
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
