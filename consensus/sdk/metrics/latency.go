package metrics

import (
	"sync"
	"time"
)

const (
	slots      = 6
	slotLength = 10 * time.Second
)

// Latency tracks how long an operation takes: a histogram of the last minute, and
// lifetime totals. The zero value is ready for concurrent use.
type Latency struct {
	mu    sync.Mutex
	first time.Time // when slot 0 began
	ring  [slots]slot
	count uint64
	sum   time.Duration
}

type slot struct {
	number    uint64
	durations Histogram
}

// slotNumber needs mu.
func (l *Latency) slotNumber(t time.Time) uint64 { return uint64(max(t.Sub(l.first), 0) / slotLength) }

// Record counts an operation that finished at now.
func (l *Latency) Record(now time.Time, took time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.count == 0 {
		l.first = now
	}
	number := l.slotNumber(now)
	s := &l.ring[number%slots]
	if s.number != number {
		*s = slot{number: number}
	}
	s.durations.Add(took)
	l.count++
	l.sum += took
}

// LastMinute returns the durations recorded in the 50 to 60 seconds before now.
func (l *Latency) LastMinute(now time.Time) *Histogram {
	l.mu.Lock()
	defer l.mu.Unlock()
	number, recent := l.slotNumber(now), new(Histogram)
	for i := range l.ring {
		if s := &l.ring[i]; s.number <= number && number-s.number < slots {
			recent.Merge(&s.durations)
		}
	}
	return recent
}

// Totals returns the number and the sum of all durations ever recorded.
func (l *Latency) Totals() (count uint64, sum time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.count, l.sum
}
