package clusterclient

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/quorate/quorate/core/ops/backup/repository"
	"github.com/quorate/quorate/core/replication/mirror/source"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/protocol/adminrpc"
)

type (
	finalError struct{ error }
	slowError  struct{ error }
)

func (e finalError) Unwrap() error { return e.error }
func (e slowError) Unwrap() error  { return e.error }

// Final marks an error that Retry returns at once.
func Final(err error) error { return finalError{err} }

// Slow marks an error that Retry tolerates for Cluster.LongPatience.
func Slow(err error) error { return slowError{err} }

// IsFinal reports whether another attempt would fail in the same way.
func IsFinal(err error) bool {
	_, final := errors.AsType[finalError](err)
	_, denied := errors.AsType[*source.DeniedError](err)
	code, coded := errors.AsType[*kerr.Error](err)
	refused := coded && !code.Retriable && !errors.Is(err, kerr.FencedLeaderEpoch) && !errors.Is(err, kerr.OffsetOutOfRange)
	return final || denied || refused || repository.IsFault(err) || errors.Is(err, adminrpc.ErrUnsupported) ||
		errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.ENOSPC) || errors.Is(err, repository.ErrLockLapsed)
}

// Retry repeats f until it succeeds, returns a final error, or has been failing for too long. f calls advanced when it
// has made progress, which restarts the timeout.
func (c *Cluster) Retry(ctx context.Context, f func(advanced func()) error) error {
	const shortest, longest = 10 * time.Millisecond, time.Second
	var since time.Time
	pause, patience := shortest, c.Patience
	for {
		err := f(func() { since, pause, patience = time.Time{}, shortest, c.Patience })
		if err == nil || IsFinal(err) {
			return err
		}
		if _, long := errors.AsType[slowError](err); long || errors.Is(err, kerr.NotEnoughReplicas) || errors.Is(err, kerr.NotEnoughReplicasAfterAppend) {
			patience = c.LongPatience
		}
		if since = cmp.Or(since, time.Now()); time.Since(since) > patience {
			return Final(fmt.Errorf("no progress for %v (--timeout): %w", patience, err))
		}
		c.Meter.Waiting(err)
		if !sleep.For(ctx, pause+rand.N(pause/2)) {
			return Final(context.Cause(ctx))
		}
		pause = min(2*pause, longest)
	}
}

// Get is Retry for a function with a result.
func Get[T any](ctx context.Context, c *Cluster, f func(context.Context) (T, error)) (result T, err error) {
	err = c.Retry(ctx, func(func()) (err error) {
		result, err = f(ctx)
		return err
	})
	return result, err
}
