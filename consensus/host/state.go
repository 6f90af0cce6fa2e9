package host

import (
	"sync"
	"time"

	"github.com/quorate/quorate/consensus"
)

// The states of a backend's process, as Health reports them.
const (
	StateStarting = "starting"
	StateRunning  = "running"
	StateSlow     = "slow"    // a sync is slow; the disk is to blame, and a restart would not help
	StateHung     = "hung"    // about to be killed
	StateBackoff  = "backoff" // waiting to restart
	StateFailed   = "failed"  // will not be started again
	StateStopped  = "stopped"
)

// state is the health of a supervised process.
type state struct {
	mu     sync.Mutex
	health consensus.Health
}

func (s *state) set(name string, pid int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.health.PID != pid { // these belonged to the previous process
		s.health.LoopAge, s.health.SyncAge = 0, 0
		s.health.StoreProblem, s.health.StoreProblemKind = "", ""
	}
	if s.health.State != name || s.health.PID != pid {
		s.health.State, s.health.PID, s.health.Since = name, pid, time.Now()
	}
}

// ended records why a process ended and its last output, and counts the next start as a
// restart.
func (s *state) ended(why string, lines []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.health.LastExit, s.health.LastLines = why, lines
	s.health.Restarts++
}

// notRestarted records why a restart failed. Without output of its own, that of the last process stays.
func (s *state) notRestarted(why string, lines []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.health.LastExit = why
	if len(lines) > 0 {
		s.health.LastLines = lines
	}
}

// answered records the result of a health check.
func (s *state) answered(loop, sync time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.health.LoopAge, s.health.SyncAge = loop, sync
}

// swapStoreProblem records a problem, and returns the health from before.
func (s *state) swapStoreProblem(problem string, kind consensus.StoreProblemKind) (before consensus.Health) {
	s.mu.Lock()
	defer s.mu.Unlock()
	before = s.health
	s.health.StoreProblem, s.health.StoreProblemKind = problem, kind
	return before
}

func (s *state) setSHA256(sum string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.health.SHA256 = sum
}

// setFailures publishes how often the process has failed lately.
func (s *state) setFailures(b *backoff) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.health.CrashLoop, s.health.Failures = b.looping(), b.failures
}

func (s *state) get() consensus.Health {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.health
}
