//go:build !linux

package netdelay

import (
	"sync"
	"time"
)

// clock ticks with the runtime's timers.
type clock struct {
	ticks   <-chan time.Time
	stopped <-chan struct{}
	stop    func()
}

func newClock(tick time.Duration) (*clock, error) {
	stopped := make(chan struct{})
	return &clock{time.Tick(tick), stopped, sync.OnceFunc(func() { close(stopped) })}, nil
}

// wait blocks until the next tick, and reports whether the clock still runs.
func (c *clock) wait() bool {
	select {
	case <-c.ticks:
		return true
	case <-c.stopped:
		return false
	}
}
