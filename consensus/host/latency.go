package host

import (
	"context"
	"sync"
	"time"

	"github.com/quorate/quorate/consensus/sdk/metrics"
)

// latency tracks durations in the current and the previous window.
type latency struct {
	mu                sync.Mutex
	current, previous metrics.Histogram
	count             uint64 // total over all windows
	sum               time.Duration
}

func newLatency() *latency { return &latency{} }

func (l *latency) record(d time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.current.Add(d)
	l.count++
	l.sum += d
}

// rotate starts a new window.
func (l *latency) rotate() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.previous, l.current = l.current, metrics.Histogram{}
}

// totals returns how many durations were ever recorded, and their sum.
func (l *latency) totals() (count uint64, sum time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.count, l.sum
}

// quantiles returns the median and the 99th percentile of both windows.
func (l *latency) quantiles() (p50, p99 time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	both := l.current
	both.Merge(&l.previous)
	return both.Percentile(50), both.Percentile(99)
}

// rotateLatencies starts new windows for the quantiles in Health, until ctx ends.
func (h *Host) rotateLatencies(ctx context.Context) {
	for window := time.Tick(h.spec.Supervision.SlowCommitFor); ; {
		select {
		case <-ctx.Done():
			return
		case <-window:
			h.hops.rotate()
			h.commits.rotate()
		}
	}
}
