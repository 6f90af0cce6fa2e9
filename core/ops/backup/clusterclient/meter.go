package clusterclient

import (
	"context"
	"sync"
	"time"

	"github.com/quorate/quorate/core/sleep"
)

// Meter counts and throttles the work of a command. Its zero value has no limit. It is safe for concurrent use.
type Meter struct {
	BytesPerSecond int64 // set before the first use

	mu       sync.Mutex
	progress Progress
	paid     time.Time // when the throttle will have allowed all bytes counted so far
}

// Progress is the work that a command has done so far.
type Progress struct {
	Bytes       int64
	Done, Total int64 // offsets
	Waiting     error // the latest reason for a delay since the last report, or nil
}

// Expect sets the number of offsets that are left to copy.
func (m *Meter) Expect(left int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.progress.Total = m.progress.Done + left
}

// Count adds size bytes and done offsets to the progress, and waits as long as the throttle requires.
func (m *Meter) Count(ctx context.Context, size int, done int64) {
	sleep.For(ctx, m.charge(size, done))
}

func (m *Meter) charge(size int, done int64) (wait time.Duration) {
	const burst = 100 * time.Millisecond // credit for the time that the request itself took
	m.mu.Lock()
	defer m.mu.Unlock()
	m.progress.Bytes += int64(size)
	m.progress.Done += done
	if m.BytesPerSecond > 0 {
		wait = max(time.Until(m.paid), -burst) + time.Duration(float64(size)/float64(m.BytesPerSecond)*float64(time.Second))
		m.paid = time.Now().Add(wait)
	}
	return wait
}

// Waiting records why the command is delayed.
func (m *Meter) Waiting(why error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.progress.Waiting = why
}

// Report returns the progress, and clears the reason for a delay.
func (m *Meter) Report() Progress {
	m.mu.Lock()
	defer m.mu.Unlock()
	p := m.progress
	m.progress.Waiting = nil
	return p
}
