package replica

import (
	"context"
	"sync/atomic"
)

// diskFailure records that this broker's storage can no longer be trusted. That is permanent.
type diskFailure struct {
	happened atomic.Bool
	first    chan error
}

func newDiskFailure() *diskFailure { return &diskFailure{first: make(chan error, 1)} }

// fail makes Manager.Run return err. Only the first error is kept.
func (d *diskFailure) fail(err error) {
	d.happened.Store(true)
	select {
	case d.first <- err:
	default:
	}
}

func (d *diskFailure) failed() bool { return d.happened.Load() }

// await returns the first failure, or nil when ctx ends.
func (d *diskFailure) await(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return nil
	case err := <-d.first:
		return err
	}
}
