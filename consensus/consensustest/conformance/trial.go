package conformance

import (
	"context"
	"fmt"
	"log/slog"
	"runtime/debug"
	"sync"
	"time"
)

// trial is one run of one case: its settings, its patience and its verdict. It is to a
// case what testing.T is to a test, and knows nothing about replicas.
type trial struct {
	ctx      context.Context
	opts     Options
	log      *slog.Logger
	checks   *checks
	timeline *timeline

	// Only the case's goroutine uses these.
	endsAtFinding bool   // every wait ends it once a rule is broken
	leaderless    bool   // it is waiting for a leader, or gave up waiting
	unfinished    bool   // it ended early, so not all its rules were judged
	skipped       string // why it cannot be run to its end

	mu      sync.Mutex
	figures map[string]float64
	times   []Timed
}

// machineRule is the pseudo-rule of findings for which the machine, not the backend, is at fault.
const machineRule = "kit"

// startRule is the pseudo-rule of findings that a plugin crashed or failed while it started. No rule was put to the test.
const startRule = "start"

// abandoned is the panic that ends a case early.
type abandoned struct{}

// slowest bounds the wait for slow progress, in multiples of Options.Patience.
const slowest = 20

// giveUp reports that rule does not hold and ends the case. Only the case's own
// goroutine calls it.
func (t *trial) giveUp(rule, format string, args ...any) {
	if t.ctx.Err() == nil {
		t.checks.breaks(rule, format, args...)
	}
	t.abandon()
}

// abandon ends the case after a violation has been reported. Only the case's own goroutine calls it.
func (t *trial) abandon() {
	t.unfinished = true
	panic(abandoned{})
}

// notRun ends the case without a verdict; why goes into the report. Only the case's own goroutine calls it.
func (t *trial) notRun(format string, args ...any) {
	t.skipped = fmt.Sprintf(format, args...)
	panic(abandoned{})
}

// must ends the case on an error caused by the machine rather than the backend.
func (t *trial) must(err error) {
	if err != nil {
		t.giveUp(machineRule, "%v", err)
	}
}

// checkMachine reports a machine error that occurred after the case.
func (t *trial) checkMachine(err error) {
	if err != nil {
		t.checks.breaks(machineRule, "%v", err)
	}
}

// recovered turns any panic other than giveUp's into a finding.
func (t *trial) recovered() {
	switch p := recover().(type) {
	case nil, abandoned:
	default:
		t.checks.breaks(machineRule, "panic: %v\n%s", p, debug.Stack())
	}
}

// scale picks a repeat count for the quick form, the full form or level 4.
func (t *trial) scale(quick, full, long int) int {
	switch {
	case t.opts.Level >= 4:
		return long
	case t.short():
		return quick
	default:
		return full
	}
}

// short reports whether the case runs in its quick form.
func (t *trial) short() bool { return t.opts.Quick && t.opts.Level < 4 }

// within waits up to d for done.
func (t *trial) within(d time.Duration, done func() bool) bool {
	deadline := time.NewTimer(d)
	defer deadline.Stop()
	poll := time.NewTicker(2 * time.Millisecond)
	defer poll.Stop()
	for !done() {
		if t.endsAtFinding && t.checks.anyBroken() {
			t.abandon()
		}
		select {
		case <-poll.C:
		case <-deadline.C:
			return done()
		case <-t.ctx.Done():
			panic(abandoned{})
		}
	}
	return true
}

// whileProgress waits for done, as long as value advances at least once per Options.Patience.
func (t *trial) whileProgress(value func() uint64, done func() bool) bool {
	last, moved := value(), time.Now()
	ended := false
	t.within(slowest*t.opts.Patience, func() bool {
		if ended = done(); ended {
			return true
		}
		if now := value(); now > last {
			last, moved = now, time.Now()
		}
		return time.Since(moved) >= t.opts.Patience
	})
	return ended
}

// pause lets time pass, for rules that only time can test.
func (t *trial) pause(d time.Duration) { t.within(d, func() bool { return false }) }

// note adds an event to the timeline.
func (t *trial) note(format string, args ...any) { t.timeline.note(format, args...) }

// figure records a measurement for the performance card.
func (t *trial) figure(name string, value float64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.figures[name] = value
}
