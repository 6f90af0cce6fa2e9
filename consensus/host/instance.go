package host

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensuspb"
	"github.com/quorate/quorate/consensus/internal/wire"
)

const (
	// exitWait is how long a process may take to exit after announcing its exit, or after its streams have broken.
	exitWait = 2 * time.Second
	// sessionAttempts is how many times the streams to a live process are reopened before it is killed.
	sessionAttempts = 3
)

// instance is a started backend in its process, with a monitor and a session.
type instance struct {
	host     *Host
	spec     Spec // the host's, with the build that runs
	proc     *process
	log      *slog.Logger
	started  time.Time
	stopping atomic.Bool
	killed   atomic.Pointer[string] // the first reason to kill it; later ones follow from its death

	watched       context.Context // ends when the process no longer needs monitoring
	cancelMonitor context.CancelFunc
	background    sync.WaitGroup
	done          chan struct{} // closed when the process is gone and reaped
	end           *attemptError // why it ended; valid once done is closed
}

// startInstance brings a backend up: process, start, groups, session. On error it releases everything.
func (h *Host) startInstance(ctx context.Context, spec Spec) (*instance, *attemptError) {
	h.state.set(StateStarting, 0)
	proc, err := startProcess(ctx, spec, h.pluginLog, limitCalls(spec.Supervision), limitSnapshots(spec.Supervision.slowCallLimit()))
	if err != nil {
		return nil, judge(err, -1)
	}
	h.state.set(StateStarting, proc.PID())
	i := &instance{host: h, spec: spec, proc: proc, log: h.log.With("pid", proc.PID()), started: time.Now(), done: make(chan struct{})}
	i.startMonitor()
	h.failures.take() // they belonged to the previous process
	s, err := h.bringUp(ctx, proc.conn, spec.Start, h.fixedGroups(), i.storePolicy())
	if err != nil {
		return nil, i.abort(ctx, err)
	}
	i.noteStore("", "")
	h.opened.Store(true)
	h.state.set(StateRunning, proc.PID())
	i.log.Info("consensus plugin started")
	i.startRepair()
	h.latest.Store(i)
	go i.run(s)
	return i, nil
}

func (i *instance) startMonitor() {
	i.watched, i.cancelMonitor = context.WithCancel(context.Background())
	m := newMonitor(i.proc.conn, i.host.spec.Supervision, i.log, i.setSlow, i.answered)
	i.background.Go(func() {
		why := m.run(i.watched)
		if why == "" {
			return
		}
		i.host.state.set(StateHung, i.proc.PID())
		if !i.killed.CompareAndSwap(nil, new("it hung and was killed: "+why)) {
			i.proc.Kill() // the first reason stands
			return
		}
		i.log.Error("consensus plugin is hung: killing it", "reason", why)
		i.proc.killHung(i.host.spec.Supervision.DumpGrace)
	})
}

// startRepair starts reopening the groups from OpenGroup, and groups that fail while the process is running.
func (i *instance) startRepair() {
	r := newRepair(i.proc.conn, i.host.client, i.host.spec.Supervision, i.log)
	i.background.Go(func() {
		why := r.run(i.watched)
		if why == "" || i.stopping.Load() {
			return
		}
		i.killUnusable(why)
	})
}

func (i *instance) killUnusable(why string) {
	if i.killed.CompareAndSwap(nil, new("it was killed: "+why)) {
		i.log.Error("consensus plugin is unusable: killing it", "reason", why)
	}
	i.proc.Kill()
}

func (i *instance) answered(a answer) {
	i.host.hops.record(a.took)
	i.host.state.answered(a.loop, a.sync)
	if i.host.state.get().State != StateStarting { // until then, the calls of the start give the reason
		i.noteStore(a.storeProblem, a.storeProblemKind)
	}
}

func (i *instance) setSlow(slow bool) {
	switch state := i.host.state.get().State; {
	case slow && state == StateRunning:
		i.host.state.set(StateSlow, i.proc.PID())
	case !slow && state == StateSlow:
		i.host.state.set(StateRunning, i.proc.PID())
	}
}

// abort ends an instance that failed to start. If err suggests that the plugin is exiting,
// abort waits for its exit code.
func (i *instance) abort(ctx context.Context, err error) *attemptError {
	_, ours := errors.AsType[*attemptError](err)
	i.cancelMonitor()
	hung := i.killed.Load()
	gone := errors.Is(err, consensus.ErrUnavailable) && !errors.Is(err, consensus.ErrStoreUnreachable)
	if !ours && (codeOf(err) != exitFailure || gone) {
		i.proc.HasExited(exitWait)
	}
	byItself := hung == nil && i.proc.HasExited(0)
	i.proc.Kill()
	i.background.Wait()
	i.proc.reap()
	if ctx.Err() != nil {
		return &attemptError{err: ctx.Err(), code: exitFailure}
	}
	if hung != nil {
		err = fmt.Errorf("%w: %s", err, *hung)
	} else if byItself && gone {
		err = i.proc.unanswered(err)
	}
	if i.spec.Name == External {
		err = fmt.Errorf("the consensus plugin %s: %w", i.spec.Path, err)
	}
	return i.proc.failure(err, byItself)
}

// run keeps a session open until the process ends, and reaps it.
func (i *instance) run(s *session) {
	badDisk := false
	for attempt := 0; s != nil; {
		opened := time.Now()
		select {
		case <-i.proc.Exited():
			s.end()
		case <-s.done:
		}
		badDisk = badDisk || s.proposer.badDisk.Load()
		if i.proc.HasExited(exitWait/10) || i.stopping.Load() {
			break
		}
		attempt++
		if time.Since(opened) > i.host.spec.Supervision.BackoffReset {
			attempt = 1
		}
		i.log.Warn("a stream to the consensus plugin broke", "error", s.err, "attempt", attempt)
		s = i.reopen(attempt)
	}
	<-i.proc.Exited()
	i.cancelMonitor()
	i.background.Wait()
	exit, why := i.proc.exitCode(), i.whyEnded()
	// A launcher may hide the exit code. A restart on a failed disk could then trust data that was never written.
	if exit != consensus.ExitStorage && (badDisk || i.proc.stderr.reportedBadDisk()) {
		exit, why = consensus.ExitStorage, fmt.Errorf("%w, after it had reported a failed disk", why)
	}
	i.proc.reap()
	i.end = judge(why, exit)
	close(i.done)
}

// reopen reopens the streams. If that fails, it kills the process and returns no session.
func (i *instance) reopen(attempt int) *session {
	if attempt <= sessionAttempts {
		s, err := openSession(context.Background(), i.proc.conn, i.host.client)
		if err == nil {
			return s
		}
		i.log.Warn("the streams to the consensus plugin could not be opened again", "error", err)
	}
	if !i.proc.HasExited(exitWait) && !i.stopping.Load() {
		i.killUnusable("its streams keep breaking")
	}
	return nil
}

func (i *instance) whyEnded() error {
	if why := i.killed.Load(); why != nil {
		return errors.New(*why)
	}
	if crash := i.proc.stderr.crashed(); crash != "" {
		return fmt.Errorf("the consensus plugin %s has a bug and crashed: %s (%s)", i.host.spec.Label, crash, i.proc.Ending())
	}
	return fmt.Errorf("the consensus plugin %s ended: %s", i.host.spec.Label, i.proc.Ending())
}

// stop asks the process to stop, then closes its pipe, then kills it.
func (i *instance) stop(grace time.Duration, handOver bool) {
	i.stopping.Store(true)
	i.cancelMonitor()
	ctx, cancel := context.WithTimeout(context.Background(), grace)
	defer cancel()
	req := &consensuspb.StopRequest{GraceMs: wire.Millis(grace), TransferLeadership: handOver}
	if _, err := consensuspb.NewConsensusClient(i.proc.conn).Stop(ctx, req); err != nil {
		i.log.Warn("the consensus plugin did not stop when asked", "error", wire.FromStatus(err))
	}
	_ = i.proc.death.Close()
	if !i.proc.HasExited(grace) {
		i.log.Error("consensus plugin did not exit: killing it")
		i.proc.Kill()
	}
	<-i.done
}
