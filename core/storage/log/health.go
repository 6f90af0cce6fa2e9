package log

import (
	"fmt"
	"sync/atomic"
)

// health records why a log no longer accepts writes. Both conditions are permanent.
type health struct {
	dir     *directory
	closed  atomic.Bool
	failure atomic.Pointer[error] // the first disk error
}

// fail marks the log as failed and returns its first failure.
func (h *health) fail(doing string, err error) error {
	failure := fmt.Errorf("%w: %s: %w", ErrFailed, doing, err)
	if h.failure.CompareAndSwap(nil, &failure) {
		h.dir.log.Error("log has failed and accepts no more writes", "dir", h.dir.path, "doing", doing, "error", err)
	}
	return h.failed()
}

// failWith adopts a failure of the commit log, which has already been logged.
func (h *health) failWith(err error) { h.failure.CompareAndSwap(nil, &err) }

// failed returns the first failure, even if the log was closed afterwards.
func (h *health) failed() error {
	if err := h.failure.Load(); err != nil {
		return *err
	}
	return nil
}

func (h *health) err() error {
	if h.closed.Load() {
		return ErrClosed
	}
	return h.failed()
}
