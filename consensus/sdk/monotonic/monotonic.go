// Package monotonic keeps instants that a step of the wall clock does not move.
//
// A [time.Time] from [time.Now] measures intervals on the monotonic clock. It loses that property when it is turned into a
// Unix time, as to fit into an atomic, or when it is rounded. This package has replacements for both.
package monotonic

import (
	"sync/atomic"
	"time"
)

// origin is what instants are counted from. No result depends on its value, so simulations remain repeatable.
var origin = time.Now()

// Instant is an atomic time.Time for measuring intervals. Its zero value holds the zero time.
//
// Compare what it returns only with times that derive from time.Now. Do not show or store it: its date ignores the
// steps of the wall clock since the process started.
type Instant struct{ sinceOrigin atomic.Int64 }

func encode(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	if d := t.Sub(origin); d != 0 {
		return int64(d)
	}
	return 1 // 0 is taken
}

func decode(n int64) time.Time {
	if n == 0 {
		return time.Time{}
	}
	return origin.Add(time.Duration(n))
}

// Load returns the instant.
func (i *Instant) Load() time.Time { return decode(i.sinceOrigin.Load()) }

// Store sets the instant.
func (i *Instant) Store(t time.Time) { i.sinceOrigin.Store(encode(t)) }

// Clear sets the instant to the zero time, and reports whether it was set.
func (i *Instant) Clear() bool { return i.sinceOrigin.Swap(0) != 0 }

// CompareAndSwap sets the instant to t if it is old, and reports whether it did.
func (i *Instant) CompareAndSwap(old, t time.Time) bool {
	return i.sinceOrigin.CompareAndSwap(encode(old), encode(t))
}

// Age returns the time since the instant, or 0 if it is zero or in the future.
func (i *Instant) Age() time.Duration {
	at := i.Load()
	if at.IsZero() {
		return 0
	}
	return max(time.Since(at), 0)
}

// Renew sets the instant to now if it is zero or at least age old, and reports whether it did. Of concurrent callers, one
// succeeds, so it can limit how often something is done.
func (i *Instant) Renew(now time.Time, age time.Duration) bool {
	last := i.Load()
	due := last.IsZero() || now.Sub(last) >= age
	return due && i.CompareAndSwap(last, now)
}

// Next returns the first time after now at which the wall clock would show a multiple of period. Unlike the result of
// [time.Time.Truncate], it keeps now's monotonic reading.
func Next(now time.Time, period time.Duration) time.Time {
	return now.Add(period - now.Sub(now.Truncate(period)))
}
