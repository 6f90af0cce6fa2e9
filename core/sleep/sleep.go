// Package sleep provides the pause between retries or polls, which a context can end early.
package sleep

import (
	"context"
	"time"
)

// For waits until d has passed or ctx is done, and reports whether ctx is still active.
func For(ctx context.Context, d time.Duration) bool {
	if d > 0 {
		timer := time.NewTimer(d)
		defer timer.Stop()
		select {
		case <-timer.C:
		case <-ctx.Done():
		}
	}
	return ctx.Err() == nil
}

// OrSignal waits until d has passed, ctx is done, or signal is ready.
func OrSignal(ctx context.Context, d time.Duration, signal <-chan struct{}) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-signal:
	case <-ctx.Done():
	}
}

// OrError is For for callers that pass the interruption on: it returns the error of ctx.
func OrError(ctx context.Context, d time.Duration) error {
	For(ctx, d)
	return ctx.Err()
}
