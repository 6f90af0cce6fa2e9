package loglet

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/watched"
	"github.com/quorate/quorate/core/sleep"
)

// SyncJob follows a backend's name in the name of the job that stalls with its disk.
const SyncJob = " sync for topics"

// The bounds of the pause before a backend that has failed is launched again.
const (
	minRelaunchPause = 500 * time.Millisecond
	maxRelaunchPause = 30 * time.Second
)

// errandPause lets the members of several loglets share one stop of their backend.
const errandPause = 50 * time.Millisecond

// A process keeps one backend running for the loglets that use it. Its failure does not stop the broker: the other
// members carry on, and the partitions return to in-sync replicas.
type process struct {
	name    string
	cfg     *Config
	vitals  Vitals
	node    Node
	log     *slog.Logger
	trouble func(err error) // reports a failure, or nil after a launch
	cleanup *cleanup

	backend watched.Value[*Backend] // nil while it is not running
	stop    atomic.Pointer[context.CancelCauseFunc]
	removed chan struct{} // a loglet has been removed
	errands chan func()   // see whileStopped
}

// await returns the backend once it runs; ok is false if ctx ends first.
func (p *process) await(ctx context.Context) (_ *Backend, ok bool) {
	for ctx.Err() == nil {
		backend, changed := p.backend.Get()
		if backend != nil {
			return backend, true
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
	return nil, false
}

// syncAge returns how long the backend's current sync has taken, or 0.
func (p *process) syncAge() time.Duration {
	backend, _ := p.backend.Get()
	if backend == nil {
		return 0
	}
	return (*backend).Health().SyncAge
}

// slowestSync returns the backend's longest recent sync. It misses those that are shorter than the backend's health checks.
func (p *process) slowestSync() time.Duration { return p.vitals.Longest(p.name + SyncJob) }

// run returns when ctx has ended and the backend has stopped.
func (p *process) run(ctx context.Context) {
	defer p.vitals.Watch(p.name+SyncJob, p.syncAge)()
	for pause := minRelaunchPause; ctx.Err() == nil; {
		launched := time.Now()
		errand, err := p.launch(ctx)
		if errand != nil {
			errand()
			p.runErrands(ctx, errandPause)
			continue
		}
		if ctx.Err() != nil {
			return
		}
		if errors.Is(err, ErrRelaunch) {
			continue
		}
		if time.Since(launched) > maxRelaunchPause {
			pause = minRelaunchPause
		}
		if _, ok := errors.AsType[stepDownError](err); ok { // its log may be the longest, so it would win again
			pause = max(pause, p.cfg.silentAfter())
		}
		p.log.Error("the consensus backend for topics has failed", "error", err, "retry_in", pause)
		p.trouble(err)
		p.runErrands(ctx, pause)
		pause = min(2*pause, maxRelaunchPause)
	}
}

// launch runs the backend until it fails, or an errand needs it to stop.
func (p *process) launch(ctx context.Context) (errand func(), _ error) {
	if err := p.cleanup.beforeLaunch(p.name); err != nil {
		return nil, err
	}
	backend, err := p.node.Launch(ctx, p.name)
	if err != nil {
		return nil, err
	}
	p.trouble(nil)
	p.backend.Set(&backend)
	defer p.backend.Set(nil)
	ctx, cancel := context.WithCancelCause(ctx)
	p.stop.Store(&cancel)
	var helpers sync.WaitGroup
	helpers.Go(func() { p.keepTidy(ctx, backend) })
	helpers.Go(func() {
		select {
		case errand = <-p.errands:
			cancel(nil)
		case <-ctx.Done():
		}
	})
	err = backend.Run(ctx)
	cancel(errors.New("it has stopped"))
	helpers.Wait()
	return errand, cmp.Or(err, context.Cause(ctx))
}

// whileStopped stops the backend, calls f, and lets run launch it again. It returns false if ctx ends before f begins.
func (p *process) whileStopped(ctx context.Context, f func()) bool {
	done := make(chan struct{})
	select {
	case p.errands <- func() { f(); close(done) }:
		<-done
		return true
	case <-ctx.Done():
		return false
	}
}

// runErrands returns once there has been none for d.
func (p *process) runErrands(ctx context.Context, d time.Duration) {
	for {
		select {
		case errand := <-p.errands:
			errand()
		case <-time.After(d):
			return
		case <-ctx.Done():
			return
		}
	}
}

// restart stops the backend, and lets run launch it again. That ends its leaderships.
func (p *process) restart(why error) {
	if stop := p.stop.Load(); stop != nil {
		(*stop)(why)
	}
}

// A stepDownError is why a backend was stopped to end its leaderships.
type stepDownError struct{ error }

// forceStepDown is like restart, for a backend that may be unable to stop in good order. It stays down while the other members
// elect a leader.
func (p *process) forceStepDown(backend Backend, why error) {
	if b, ok := backend.(interface{ Restart(why error) }); ok {
		b.Restart(why)
	}
	p.restart(stepDownError{why})
}

// keepTidy destroys the groups of loglets that are gone, including those that went while the broker was down.
func (p *process) keepTidy(ctx context.Context, backend Backend) {
	for ctx.Err() == nil {
		if err := p.cleanup.tidy(ctx, p, backend); err != nil {
			if ctx.Err() == nil && !errors.Is(err, consensus.ErrUnavailable) {
				p.log.Warn("cannot destroy an unused loglet; retrying", "error", err)
			}
			sleep.For(ctx, savePause)
			continue
		}
		select {
		case <-p.removed:
		case <-ctx.Done():
		}
	}
}
