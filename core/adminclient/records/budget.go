package records

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"
)

const (
	// Paced reads together work for one part in timeShare of the time, and rest after each stint. If the node is busy,
	// the work takes longer and so does the rest. Beyond longestStint, a read was waiting rather than working.
	timeShare           = 4
	stint, longestStint = 5 * time.Millisecond, 500 * time.Millisecond
	// pacedBytesPerSecond spares the disk and the network where the processor is not the limit.
	pacedBytesPerSecond = 32 << 20
)

// Limits bound a read.
type Limits struct {
	Bytes int64 // after decompression
	Time  time.Duration
	Pace  *Pace // nil for a short read
}

// Pace keeps long reads to a quarter of a processor among them, so that they do not delay producers. The zero value is
// ready for use.
type Pace struct{ reads atomic.Int64 }

// Join counts a read until leave is called.
func (p *Pace) Join() (leave func()) {
	p.reads.Add(1)
	return func() { p.reads.Add(-1) }
}

// LimitError is returned when a read has used up its budget.
type LimitError struct {
	Limit string // such as "1024 MiB"
}

func (e *LimitError) Error() string { return "it has reached the limit of " + e.Limit }

// Budget accounts for one read. It is not safe for concurrent use.
type Budget struct {
	limits    Limits
	deadline  time.Time
	spent     int64
	throttled time.Time // until when the user's quota forbids fetches

	stintBegan time.Time
	stintBytes int64
}

// NewBudget returns a budget whose time starts now.
func NewBudget(limits Limits) *Budget {
	now := time.Now()
	return &Budget{limits: limits, deadline: now.Add(limits.Time), stintBegan: now}
}

func (b *Budget) spend(bytes int) {
	b.spent += int64(bytes)
	b.stintBytes += int64(bytes)
}

func (b *Budget) throttle(d time.Duration) {
	if d > 0 {
		b.throttled = time.Now().Add(d)
	}
}

// fetchBytes is the size of a fetch. A broker returns the first batch even if that is larger.
func (b *Budget) fetchBytes() int32 {
	if b.limits.Pace != nil {
		return 256 << 10
	}
	return 32 << 10
}

// pause waits as long as the pace and the quota require, and returns a *LimitError if the budget is used up.
func (b *Budget) pause(ctx context.Context) error { return b.rest(ctx, 0) }

// rest is like pause, but waits for atLeast in any case.
func (b *Budget) rest(ctx context.Context, atLeast time.Duration) error {
	now := time.Now()
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case b.spent >= b.limits.Bytes:
		return &LimitError{fmt.Sprintf("%d MiB", b.limits.Bytes>>20)}
	case now.After(b.deadline):
		return &LimitError{inWords(b.limits.Time)}
	case b.throttled.After(b.deadline):
		return &LimitError{"your fetch quota"}
	}
	wait := max(atLeast, b.throttled.Sub(now))
	if worked := now.Sub(b.stintBegan); b.limits.Pace != nil && worked >= stint {
		alone := max(timeShare*min(worked, longestStint), time.Duration(b.stintBytes)*time.Second/pacedBytesPerSecond)
		wait = max(wait, alone*time.Duration(max(b.limits.Pace.reads.Load(), 1))-worked, time.Millisecond)
	}
	if wait <= 0 {
		return nil
	}
	timer := time.NewTimer(min(wait, b.deadline.Sub(now)))
	defer timer.Stop()
	select {
	case <-timer.C:
		b.stintBegan, b.stintBytes = time.Now(), 0
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func inWords(d time.Duration) string {
	if d > time.Minute {
		return fmt.Sprintf("%.0f minutes", d.Minutes())
	}
	return fmt.Sprintf("%.0f seconds", d.Seconds())
}
