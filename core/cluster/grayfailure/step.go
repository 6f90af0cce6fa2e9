package grayfailure

import (
	"sync"
	"sync/atomic"
	"time"
)

// Step times the current step of one goroutine. The zero value is idle. It is safe for concurrent use.
type Step struct {
	mu    sync.Mutex
	began time.Time // zero while idle
}

// Begin starts a step, and ends the previous one.
func (s *Step) Begin() { s.set(time.Now()) }

// End marks the goroutine as idle.
func (s *Step) End() { s.set(time.Time{}) }

func (s *Step) set(began time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.began = began
}

// Age returns the time since Begin, or 0 while idle.
func (s *Step) Age() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.began.IsZero() {
		return 0
	}
	return time.Since(s.began)
}

// Steps times the steps of many goroutines, without a lock or a clock on their path. It counts them in two cohorts: new
// steps join one while the other drains. The zero value is idle.
type Steps struct {
	open    atomic.Int32
	running [2]atomic.Int32
	closed  time.Time // when the other cohort was closed; Age owns it
}

// Begin starts a step. Pass the result to End.
func (s *Steps) Begin() (cohort int32) {
	cohort = s.open.Load()
	s.running[cohort].Add(1)
	return cohort
}

// End ends a step.
func (s *Steps) End(cohort int32) { s.running[cohort].Add(-1) }

// Age returns a lower bound for the age of the oldest step. One goroutine must call it regularly.
func (s *Steps) Age() time.Duration {
	draining := 1 - s.open.Load()
	if s.running[draining].Load() > 0 {
		return time.Since(s.closed)
	}
	s.closed = time.Now()
	s.open.Store(draining)
	return 0
}
