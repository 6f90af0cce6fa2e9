package vitals

import (
	"sync"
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
