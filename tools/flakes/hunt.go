package main

import (
	"context"
	"fmt"
	"io"
	"sync"
	"time"
)

// patience is how long one run may take before it counts as hung.
const patience = 10 * time.Minute

// hunt repeats tests side by side and reports those that fail.
type hunt struct {
	options
	slots   chan struct{}
	running sync.WaitGroup

	mu                  sync.Mutex
	out                 io.Writer
	tests, runs, failed int
}

// start returns once the last test of b has started, so that the next package is built meanwhile.
func (h *hunt) start(ctx context.Context, b binary) {
	for _, test := range b.tests {
		if ctx.Err() != nil || !h.run.MatchString(test) || h.skip.MatchString(test) {
			continue
		}
		h.slots <- struct{}{}
		h.running.Go(func() {
			defer func() { <-h.slots }()
			if runs, err := h.try(ctx, b, test); ctx.Err() == nil {
				h.report(b, test, runs, err)
			}
		})
	}
}

// try runs a test once to learn its cost, and then as often as the budgets allow.
func (h *hunt) try(ctx context.Context, b binary, test string) (runs int, err error) {
	once, err := b.repeat(ctx, test, 1, patience)
	if err != nil {
		return 1, err
	}
	more := min(h.count-1, int(h.cpu/max(once.cpu, time.Millisecond)), int(h.wall/once.wall))
	if more <= 0 {
		return 1, nil
	}
	_, err = b.repeat(ctx, test, more, patience+10*h.wall)
	return 1 + more, err
}

func (h *hunt) report(b binary, test string, runs int, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.tests++
	if err == nil {
		h.runs += runs
		return
	}
	h.failed++
	fmt.Fprintf(h.out, "FLAKY %s in %s: %v\n", test, b.dir, err)
}

// wait prints the totals, and fails if a test did or none ran.
func (h *hunt) wait() error {
	h.running.Wait()
	fmt.Fprintf(h.out, "%d of %d tests passed, in %d runs\n", h.tests-h.failed, h.tests, h.runs)
	if h.failed > 0 || h.tests == 0 {
		return fmt.Errorf("%d tests ran, %d failed", h.tests, h.failed)
	}
	return nil
}
