package benchload

import (
	"context"
	"time"
)

// tick is the minimum interval between checks of the schedule. Records that fall due within a tick
// are handed over together.
const tick = 100 * time.Microsecond

// schedule defines when records are due: record i at i/rate after the start.
type schedule struct {
	start time.Time
	rate  float64 // records per second
	count int64   // total number of records
}

func (s schedule) due(i int64) time.Time {
	return s.start.Add(time.Duration(float64(i) / s.rate * float64(time.Second)))
}

// dueAt returns how many records are due at the given time.
func (s schedule) dueAt(now time.Time) int64 {
	return min(s.count, int64(now.Sub(s.start).Seconds()*s.rate)+1)
}

// run calls hand with each range [from, to) of records when it is due, until all are handed over or
// ctx ends. It waits only for the clock.
func (s schedule) run(ctx context.Context, emit func(from, to int64)) {
	p := newPacer()
	defer p.stop()
	for next := int64(0); next < s.count && ctx.Err() == nil; {
		now := time.Now()
		if n := s.dueAt(now); n > next {
			emit(next, n)
			next = n
		}
		until := s.due(next)
		if soonest := now.Add(tick); until.Before(soonest) {
			until = soonest
		}
		p.until(ctx, until)
	}
}
