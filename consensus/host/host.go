package host

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/consensus"
)

// Host supervises a backend and acts as its client. Its consensus.Client methods may be called concurrently at any time
// after Launch, including during a restart.
type Host struct {
	*client
	spec      Spec
	log       *slog.Logger
	pluginLog *slog.Logger // for the plugin's log lines, which name their own component
	state     state
	hops      *latency    // latencies of health checks
	opened    atomic.Bool // the groups have been opened once, so their data must exist from now on

	latest atomic.Pointer[instance] // the one that started last

	first *instance // passed from Launch to Run
	tried attempt   // likewise
	// reloaded is closed at the first change of the configuration that Reload.Renews has not been asked about.
	reloaded <-chan struct{}
}

// Launch starts the backend and returns once its groups are open. It retries transient
// failures a few times; the error is an *ExitError or ctx's. After a successful Launch the
// caller must call Run, which stops the process.
func Launch(ctx context.Context, spec Spec, log *slog.Logger) (*Host, error) {
	spec, err := spec.complete()
	if err != nil {
		return nil, specError(err)
	}
	pluginLog := log.With("plugin", spec.Label)
	log = pluginLog.With("component", "consensus")
	h := &Host{client: newClient(spec.Groups, catalog(spec.GroupsDir), log), spec: spec, log: log, pluginLog: pluginLog, hops: newLatency()}
	h.tried.spec = spec
	if spec.Reload != nil {
		h.reloaded = spec.Reload.Changed()
	}
	go func() { h.state.setSHA256(spec.Checksum()) }() // it can take longer than the rest of a start
	if spec.Name == External && spec.SHA256 == "" {
		log.Warn("the external consensus plugin is run without a checksum", "path", spec.Path)
	}
	i, end := h.start(ctx, &backoff{limits: spec.Supervision}, spec.Supervision.LaunchAttempts, nil)
	if end != nil {
		h.state.set(StateFailed, 0)
		h.fail(end)
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		return nil, end.exitError()
	}
	h.state.setFailures(&backoff{limits: spec.Supervision}) // Run counts from the start again
	h.first = i
	return h, nil
}

// Health implements consensus.Client.
func (h *Host) Health() consensus.Health {
	health := h.state.get()
	health.CommitP50, health.CommitP99 = h.commits.quantiles()
	health.HopP50, health.HopP99 = h.hops.quantiles()
	health.Commits, health.CommitTime = h.commits.totals()
	health.Hops, health.HopTime = h.hops.totals()
	return health
}

// Restart kills the backend's process without waiting for it to exit. Run then starts another, as after a crash.
func (h *Host) Restart(why error) {
	i := h.latest.Load()
	if i.stopping.Load() || !i.killed.CompareAndSwap(nil, new("it was killed: "+why.Error())) {
		return
	}
	go i.proc.Kill()
}

// fixedGroups returns the groups of the spec. After the first launch, their data must exist.
func (h *Host) fixedGroups() []consensus.GroupSpec {
	groups := slices.Clone(h.spec.Groups)
	if h.opened.Load() {
		for i := range groups {
			groups[i].Mode = consensus.OpenRecover
		}
	}
	return groups
}

// Run supervises the backend until ctx ends, then stops it gracefully and returns nil. It
// returns a *FailedError if the backend fails permanently. It may be called only once.
func (h *Host) Run(ctx context.Context) error {
	b := &backoff{limits: h.spec.Supervision}
	running, stop := context.WithCancel(ctx)
	var rotating sync.WaitGroup
	rotating.Go(func() { h.rotateLatencies(running) })
	defer rotating.Wait()
	defer stop()
	for i := h.first; ; {
		var end *attemptError
		switch h.watch(ctx, i, b) {
		case cancelled:
			handOver := !errors.Is(context.Cause(ctx), consensus.ErrLogUnused)
			i.stop(h.spec.Supervision.StopGrace, handOver)
			h.stopped()
			return nil
		case outdated:
			end = h.renew(i)
		case exited:
			h.log.Error("consensus plugin exited", "reason", i.end)
			h.state.ended(i.end.Error(), i.proc.stderr.last())
			end = i.end
		}
		b.lived(time.Since(i.started))
		next, end := h.start(ctx, b, 0, end)
		if next == nil {
			return h.ended(ctx, end)
		}
		i = next
	}
}

// watchEnd is why the host no longer watches an instance.
type watchEnd int

const (
	exited    watchEnd = iota
	outdated           // it runs with options or secrets that have changed
	cancelled          // the host's context has ended
)

// watch waits until i must be replaced or stopped.
func (h *Host) watch(ctx context.Context, i *instance, b *backoff) watchEnd {
	healthy := time.NewTimer(time.Until(i.started.Add(h.spec.Supervision.BackoffReset)))
	defer healthy.Stop()
	var poll <-chan time.Time
	if h.reloads() && h.Describe().OnStore() {
		poll = time.Tick(secretPoll)
	}
	for {
		select {
		case <-ctx.Done():
			return cancelled
		case <-i.done:
			return exited
		case <-h.reloaded:
			if h.renewsAfterReload(ctx, i) {
				return outdated
			}
		case <-poll:
			if h.renewsForStore(i) {
				return outdated
			}
		case <-healthy.C:
			b.lived(time.Since(i.started))
			h.state.setFailures(b)
		}
	}
}

// ended returns Run's result when end prevented a restart.
func (h *Host) ended(ctx context.Context, end *attemptError) error {
	select {
	case <-ctx.Done():
		h.stopped()
		return nil
	default:
	}
	h.state.set(StateFailed, 0)
	h.fail(end)
	return &FailedError{ExitCode: end.code, Reason: end.Error(), Err: end.err}
}

func (h *Host) stopped() {
	h.state.set(StateStopped, 0)
	h.fail(consensus.ErrShuttingDown)
}

// start starts an instance; end describes how the previous instance exited, if any. It retries until the instance is
// up, the failure is final, the attempts (0 = unlimited) are exhausted, or ctx ends.
func (h *Host) start(ctx context.Context, b *backoff, attempts int, end *attemptError) (*instance, *attemptError) {
	for n := 0; ; n++ {
		if end != nil {
			if end = b.note(end); h.givesUp(end) {
				return nil, end
			}
			h.state.setFailures(b)
			if b.looping() {
				h.log.Error("consensus plugin is in a crash loop", "last_lines", h.state.get().LastLines)
			}
			if attempts > 0 && n >= attempts && end.code != consensus.ExitLocked && !errors.Is(end, errRenewed) {
				return nil, end
			}
			if !h.pause(ctx, b) {
				return nil, &attemptError{err: ctx.Err(), code: exitFailure}
			}
		}
		i, err := h.try(ctx, b)
		if err == nil {
			return i, nil
		}
		if ctx.Err() != nil {
			return nil, err
		}
		if h.opened.Load() {
			h.state.notRestarted("the restart failed: "+err.Error(), err.lastLines)
		}
		if !h.givesUp(err) { // the caller reports the final failure
			h.log.Warn("consensus plugin could not be started", "error", err)
			if h.spec.Retrying != nil {
				h.spec.Retrying(err)
			}
		}
		end = err
	}
}
