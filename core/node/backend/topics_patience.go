package backend

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/replication/loglet"
)

// errNoProgress is why the logs of a plugin that hangs are not read.
var errNoProgress = errors.New("the plugin has delivered nothing")

// impatient bounds how long one external backend may deliver nothing while its logs are read. Without it, each step and
// each group of a plugin that hangs would use up a time limit of its own. The methods must not be called concurrently.
type impatient struct {
	limit  time.Duration // 0 means none
	left   time.Duration // until the next progress
	cancel context.CancelCauseFunc
	cause  func() error
}

// withPatience returns the context for all work on a backend, which ends when the patience is used up.
func withPatience(ctx context.Context, limit time.Duration) (context.Context, *impatient) {
	ctx, cancel := context.WithCancelCause(ctx)
	return ctx, &impatient{limit: limit, left: limit, cancel: cancel, cause: func() error { return context.Cause(ctx) }}
}

// run calls step, which reports each progress. A step that fails leaves the next one only the rest of the time.
func (p *impatient) run(step func(progress func()) error) error {
	if p.limit == 0 {
		return step(func() {})
	}
	if err := p.cause(); err != nil {
		return err
	}
	deadline := time.Now().Add(p.left)
	timer := time.AfterFunc(p.left, func() { p.cancel(fmt.Errorf("%w for %v", errNoProgress, p.limit)) })
	err := step(func() {
		deadline = time.Now().Add(p.limit)
		timer.Reset(p.limit)
	})
	timer.Stop()
	if err == nil {
		p.left = p.limit
		return nil
	}
	p.left = time.Until(deadline)
	if cause := p.cause(); errors.Is(cause, errNoProgress) {
		return cause // in place of "context canceled", which would end the whole command
	}
	return err
}

// salvager returns read with this limit.
func (p *impatient) salvager(read loglet.Salvager) loglet.Salvager {
	return func(g consensus.GroupID, sink loglet.Sink) error {
		return p.run(func(progress func()) error {
			return read(g, func(slot uint32, batches []byte) error {
				defer progress()
				return sink(slot, batches)
			})
		})
	}
}
