package host

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/quorate/quorate/consensus"
)

// backoff spaces out restarts and decides when to stop waiting for a lock.
type backoff struct {
	limits   Supervision
	wait     time.Duration
	crashes  []time.Time // within the last minute
	loop     bool        // in a crash loop
	failures int         // since an instance last lived for BackoffReset
	locked   time.Time   // when the data directory was first found locked
}

// lived records how long an instance ran.
func (b *backoff) lived(d time.Duration) {
	if d >= b.limits.BackoffReset {
		b.wait, b.loop = 0, false
		b.failures = 0
	}
	b.locked = time.Time{}
}

// note records end, and marks it final if the wait for a lock has timed out.
func (b *backoff) note(end *attemptError) *attemptError {
	now := time.Now()
	b.crashes = slices.DeleteFunc(b.crashes, func(t time.Time) bool { return now.Sub(t) > time.Minute })
	if !end.notRun && end.code != consensus.ExitLocked { // neither is a crash
		b.crashes = append(b.crashes, now)
	}
	if len(b.crashes) > b.limits.CrashLimit {
		b.crashes = b.crashes[1:]
		b.wait, b.loop = b.limits.BackoffMax, true
	}
	if end.code != consensus.ExitLocked {
		b.locked = time.Time{}
		b.failures++
		return end
	}
	if b.locked.IsZero() {
		b.locked = now
	}
	if now.Sub(b.locked) < b.limits.LockWait {
		return end
	}
	return finalError(consensus.ExitLocked, "%w: end that process, or give this broker another data directory", end.err)
}

// looping reports whether crashes exceeded the per-minute limit and no instance has stayed up for long since.
func (b *backoff) looping() bool { return b.loop }

// next returns the next delay, with up to 20% jitter.
func (b *backoff) next() time.Duration {
	b.wait = min(max(2*b.wait, b.limits.BackoffMin), b.limits.BackoffMax)
	return b.wait + rand.N(b.wait/5+1)
}
