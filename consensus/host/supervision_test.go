package host

import (
	"context"
	"crypto/elliptic"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/slow"
)

// with returns a spec with its own directory and the given backend options.
func with(t *testing.T, opts map[string]any, changes ...func(*Spec)) Spec {
	t.Helper()
	spec := specIn(t.TempDir())
	spec.Start.Options = options(t, opts)
	for _, change := range changes {
		change(&spec)
	}
	return spec
}

// order sends the backend a command without waiting for an outcome.
func order(t *testing.T, h *launched, term, sequence uint64, what string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	h.Propose(ctx, consensus.Proposal{Group: consensus.Metadata, Term: term, Sequence: sequence, Data: []byte(what)})
}

func TestCrashLoop(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := launch(t, patientWithDeaths(with(t, nil, func(s *Spec) { s.Supervision.CrashLimit, s.Supervision.BackoffReset = 2, 2*time.Second })))
	term := uint64(0)
	for range 3 {
		term = leader(t, h, term).Term
		if h.Health().CrashLoop {
			t.Fatal("CrashLoop is set before the crash limit was exceeded")
		}
		propose(t, h, term, 1, orderCrash)
	}
	must.Eventually(t, "a crash loop", func() bool { return h.Health().CrashLoop })
	health := h.Health()
	if !strings.Contains(strings.Join(health.LastLines, "\n"), "backend started") || !strings.Contains(health.LastExit, "exit status 70") {
		t.Errorf("got %+v", health)
	}
	leader(t, h, term)
	if !h.Health().CrashLoop {
		t.Error("CrashLoop was cleared after a single start")
	}
	must.Eventually(t, "the crash loop is over", func() bool { return !h.Health().CrashLoop })
}

func TestRestartReplacesTheProcess(t *testing.T) {
	t.Parallel()
	h := launch(t, with(t, nil))
	term := leader(t, h, 0).Term
	h.Restart(errors.New("the test asks for it"))
	leader(t, h, term)
	if health := h.Health(); health.Restarts != 1 || !strings.Contains(health.LastExit, "the test asks for it") {
		t.Errorf("got %+v", health)
	}
}

// A killed process that is slow to exit also misses its health checks. That must not hide why it was killed.
func TestFirstReasonToKillIsReported(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := launch(t, with(t, nil))
	term := leader(t, h, 0).Term
	const first = "it was killed: a group failed"
	h.latest.Load().killed.Store(new(first))
	if err := syscall.Kill(h.Health().PID, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	leader(t, h, term)
	if got := h.Health().LastExit; got != first {
		t.Errorf("LastExit = %q, want %q", got, first)
	}
}

// A hanging disk can keep a killed process from exiting. It must not be shown as running.
func TestKilledProcessThatStaysIsHung(t *testing.T) {
	t.Parallel()
	h := launch(t, with(t, nil))
	h.stop()
	<-h.ended
	i := &instance{host: h.Host, proc: h.first.proc, log: discard()}
	i.killed.Store(new("it was killed: a group failed"))
	i.startMonitor()
	defer i.background.Wait()
	must.Eventually(t, "hung", func() bool { return h.Health().State == StateHung })
}

// A long sync marks a plugin as slow. The plugin is killed only if the sync never finishes.
func TestDiskStall(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := launch(t, with(t, nil, func(s *Spec) {
		s.Supervision.SlowSync, s.Supervision.StuckSync = 20*time.Millisecond, 3*time.Second
	}))
	term := leader(t, h, 0).Term
	order(t, h, term, 1, orderSync)
	must.Eventually(t, "slow", func() bool { return h.Health().State == StateSlow })
	if age := h.Health().SyncAge; age < 20*time.Millisecond {
		t.Errorf("SyncAge = %s, want at least 20ms", age)
	}
	if r := propose(t, h, term, 2, "x"); r.Outcome != consensus.Committed {
		t.Errorf("while the disk is slow: got %+v", r)
	}
	order(t, h, term, 3, orderSynced)
	must.Eventually(t, "running again", func() bool { return h.Health().State == StateRunning })
	if health := h.Health(); health.Restarts != 0 || health.SyncAge != 0 {
		t.Errorf("a slow disk led to a restart, or is still slow: %+v", health)
	}
	order(t, h, term, 4, orderSync)
	must.Eventually(t, "a restart", func() bool { return h.Health().Restarts == 1 })
	if why := h.Health().LastExit; !strings.Contains(why, "a sync has been under way for") {
		t.Errorf("unexpected LastExit %q", why)
	}
	leader(t, h, term)
}

// A full window rejects proposals immediately and does not cause a restart.
func TestSlowPluginIsOverloaded(t *testing.T) {
	t.Parallel()
	h := launch(t, specIn(t.TempDir()))
	term := leader(t, h, 0).Term
	for n := range uint64(8) {
		order(t, h, term, n+1, orderHold)
	}
	if r := propose(t, h, term, 9, "x"); r.Outcome != consensus.Rejected || !errors.Is(r.Err, consensus.ErrOverloaded) {
		t.Errorf("got %+v", r)
	}
	if health := h.Health(); health.State != StateRunning || health.Restarts != 0 {
		t.Errorf("got %+v", health)
	}
}

// A leader that is slow to commit stays, because a successor might need its vote. The quantiles show the slowness while it lasts.
func TestSlowCommitsKeepTheLeader(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := launch(t, with(t, map[string]any{"transfer": "works", "slow_ms": 30}, func(s *Spec) {
		s.Start.Timing.ElectionTimeout = 20 * time.Millisecond
		s.Supervision.SlowCommit, s.Supervision.SlowCommitFor = time.Millisecond, 600*time.Millisecond
	}))
	before, highest := leader(t, h, 0), time.Duration(0)
	for n := range uint64(50) { // over two windows
		if r := propose(t, h, before.Term, n+1, "x"); r.Outcome != consensus.Committed {
			t.Fatalf("proposal %d: got %+v", n+1, r)
		}
		highest = max(highest, h.Health().CommitP99)
	}
	if highest < 30*time.Millisecond {
		t.Errorf("CommitP99 = %s, want at least 30ms", highest)
	}
	must.Eventually(t, "windows without a commit", func() bool { return h.Health().CommitP99 == 0 })
	if now, _ := h.LeaderFor(consensus.Metadata); now.Leader != before.Leader || now.Term != before.Term {
		t.Errorf("the leadership changed from %+v to %+v", before, now)
	}
}

// A plugin reads its log only as fast as the host consumes it, and buffers nothing for a stalled host.
func TestSlowCore(t *testing.T) {
	t.Parallel()
	const entry = 1 << 20
	h := launch(t, with(t, map[string]any{"endless": entry}))
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var taken atomic.Uint64
	subscribed := make(chan error, 1)
	go func() {
		subscribed <- h.Subscribe(ctx, consensus.Metadata, 1, func(consensus.Batch) error {
			if taken.Add(1) == 5 {
				<-ctx.Done() // stop consuming
			}
			return ctx.Err()
		})
	}()
	must.Eventually(t, "five entries", func() bool { return taken.Load() == 5 })
	var before uint64
	must.Eventually(t, "the plugin stops reading its log", func() bool {
		time.Sleep(50 * time.Millisecond) // long enough for unbounded reading to show
		s, err := h.Status(t.Context(), consensus.Metadata)
		if err != nil {
			t.Fatal(err)
		}
		still := s.LogBytes == before
		before = s.LogBytes
		return still
	})
	if before > 16*entry {
		t.Errorf("the plugin has read %d entries ahead", before/entry-5)
	}
	cancel()
	if err := <-subscribed; !errors.Is(err, context.Canceled) {
		t.Errorf("subscribe: got %v", err)
	}
}

// A failed group is reopened without affecting subscriptions. If it fails again, the process is killed.
func TestGroupFailed(t *testing.T) {
	t.Parallel()
	h := launch(t, specIn(t.TempDir()))
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var last atomic.Uint64
	subscribed := make(chan error, 1)
	go func() {
		subscribed <- h.Subscribe(ctx, consensus.Metadata, 1, func(b consensus.Batch) error {
			for _, e := range b.Entries {
				last.Store(e.Index)
			}
			return nil
		})
	}()
	first := leader(t, h, 0).Term
	pid := h.Health().PID
	order(t, h, first, 1, orderFail)
	second := leader(t, h, first).Term
	if health := h.Health(); health.PID != pid || health.Restarts != 0 {
		t.Errorf("after the first failure: got %+v", health)
	}
	if r := propose(t, h, second, 1, "x"); r.Outcome != consensus.Committed {
		t.Errorf("after the first failure: got %+v", r)
	}
	order(t, h, second, 2, orderFail)
	third := leader(t, h, second).Term
	if health := h.Health(); health.Restarts != 1 || !strings.Contains(health.LastExit, "group 1 failed again: as ordered") {
		t.Errorf("after the second failure: got %+v", health)
	}
	r := propose(t, h, third, 1, "y")
	must.Eventually(t, "everything is delivered", func() bool { return r.Index != 0 && last.Load() == r.Index })
	cancel()
	<-subscribed
}

// A group that fails whenever it is opened causes a crash loop, not a busy loop.
func TestGroupFailsAlways(t *testing.T) {
	t.Parallel()
	h := launch(t, with(t, map[string]any{"fail_group": true}, func(s *Spec) { s.Supervision.CrashLimit = 1 }))
	must.Eventually(t, "a crash loop", func() bool { return h.Health().CrashLoop })
}

func TestGroupFailedInProcess(t *testing.T) {
	c := inProc(t)
	first := leader(t, c, 0).Term
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	c.Propose(ctx, consensus.Proposal{Group: consensus.Metadata, Term: first, Sequence: 1, Data: []byte(orderFail)})
	leader(t, c, first)
}

func TestGracefulStop(t *testing.T) {
	t.Parallel()
	tests := []struct {
		transfer string
		want     bool // it was handed over
	}{{"works", true}, {"hangs", false}, {"", false}}
	for _, tt := range tests {
		t.Run("transfer "+tt.transfer, func(t *testing.T) {
			t.Parallel()
			spec := with(t, map[string]any{"transfer": tt.transfer})
			h := launch(t, spec)
			leader(t, h, 0)
			pid := h.Health().PID
			h.stop()
			if err := <-h.ended; err != nil || !gone(pid) {
				t.Errorf("run: got %v, process gone: %v", err, gone(pid))
			}
			if code := h.first.end; !strings.Contains(code.Error(), "exit status 0") {
				t.Errorf("the plugin did not stop cleanly: %v", code)
			}
			_, err := os.Stat(filepath.Join(spec.Start.DataDir, "group-1-handed-over"))
			if (err == nil) != tt.want {
				t.Errorf("handed over: %v", err == nil)
			}
		})
	}
}

// The host does not talk to a process on the socket that lacks the plugin's key.
func TestForeignProcessOnTheSocket(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	socket := filepath.Join(dir, "s")
	listener, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	foreign := grpc.NewServer()
	grpc_health_v1.RegisterHealthServer(foreign, health.NewServer())
	go func() { _ = foreign.Serve(listener) }()
	defer foreign.Stop()
	certificate := base64.RawStdEncoding.EncodeToString([]byte("not one"))
	identity, err := NewIdentity(elliptic.P256())
	must.NoError(t, err)
	valid := base64.RawStdEncoding.EncodeToString(identity.Pair.Certificate[0])
	for cert, code := range map[string]int{"": consensus.ExitConfig, "|" + certificate: consensus.ExitConfig, "|" + valid: exitFailure} {
		script := filepath.Join(dir, fmt.Sprintf("plugin-%d", len(cert)))
		writeFile(t, script, fmt.Sprintf("#!/bin/sh\necho '1|1|unix|%s|grpc%s'\nexec sleep 60\n", socket, cert), 0o700)
		spec := specIn(t.TempDir())
		spec.Name, spec.Path = External, script
		spec.Supervision.LaunchAttempts, spec.Supervision.StartTimeout = 1, time.Minute
		_, err := Launch(t.Context(), spec, discard())
		exit, ok := errors.AsType[*ExitError](err)
		if !ok || exit.Code != code {
			t.Errorf("certificate %q: got %v", cert, err)
		}
	}
}

// A host that is frozen for longer than the lease finds its plugin gone, and
// starts another one.
func TestHostFrozen(t *testing.T) {
	t.Parallel()
	spec := specIn(t.TempDir())
	spec.Start.HostLease = 300 * time.Millisecond
	spec.Supervision.HealthInterval = 10 * time.Second // no call renews the lease
	h := launch(t, spec)
	must.Eventually(t, "the plugin exits", func() bool { return h.Health().Restarts > 0 })
	if why := h.Health().LastExit; !strings.Contains(why, "exit status 0") {
		t.Errorf("unexpected LastExit %q", why)
	}
}

func TestLockedAtRestart(t *testing.T) {
	t.Parallel()
	spec := specIn(t.TempDir())
	h := launch(t, spec)
	leader(t, h, 0)
	lock, err := os.OpenFile(filepath.Join(spec.Start.DataDir, "LOCK"), os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer lock.Close()
	pid := h.Health().PID
	taken := make(chan error, 1)
	go func() { taken <- syscall.Flock(int(lock.Fd()), syscall.LOCK_EX) }() // waits for the plugin to exit
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	if err := <-taken; err != nil {
		t.Fatal(err)
	}
	failed, ok := errors.AsType[*FailedError](<-h.ended)
	if !ok || failed.ExitCode != consensus.ExitLocked || !strings.Contains(failed.Reason, "is locked by process") {
		t.Errorf("got %v", failed)
	}
}

// The host waits for a lock that another process holds briefly.
func TestLockReleasedInTime(t *testing.T) {
	t.Parallel()
	spec := specIn(t.TempDir())
	spec.Supervision.LockWait = 10 * time.Second
	lock, err := os.OpenFile(filepath.Join(spec.Start.DataDir, "LOCK"), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		t.Fatal(err)
	}
	tries := &triesLog{first: make(chan struct{})}
	type launch struct {
		h   *Host
		err error
	}
	up := make(chan launch, 1)
	go func() {
		h, err := Launch(t.Context(), spec, slog.New(slog.NewTextHandler(tries, nil)))
		up <- launch{h, err}
	}()
	select {
	case <-tries.first: // the first attempt failed and was logged
	case l := <-up:
		t.Fatalf("Launch returned while the lock was held: %v", l.err)
	}
	if err := lock.Close(); err != nil {
		t.Fatal(err)
	}
	l := <-up
	if l.err != nil {
		t.Fatal(l.err)
	}
	ended, stop := context.WithCancel(t.Context())
	stop()
	if err := l.h.Run(ended); err != nil {
		t.Error(err)
	}
}

// triesLog watches the log for the first failure to take the lock.
type triesLog struct {
	first chan struct{}
	once  sync.Once
}

func (l *triesLog) Write(p []byte) (int, error) {
	if strings.Contains(string(p), "is locked by process") {
		l.once.Do(func() { close(l.first) })
	}
	return len(p), nil
}

// A broken stream is reopened to the same process. A process whose streams keep breaking is replaced.
func TestStreamBreaks(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := launch(t, specIn(t.TempDir()))
	term := leader(t, h, 0).Term
	pid := h.Health().PID
	for n := range sessionAttempts {
		s, err := h.await(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		s.cancel()
		<-s.done
		fresh, err := h.await(t.Context())
		if err != nil || fresh == s {
			t.Fatalf("break %d: no new session: %v", n+1, err)
		}
		lead := leader(t, h, 0)
		if health := h.Health(); health.PID != pid || health.Restarts != 0 || lead.Term != term {
			t.Fatalf("break %d: got %+v, %+v", n+1, health, lead)
		}
	}
	s, err := h.await(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	s.cancel()
	must.Eventually(t, "a restart", func() bool { return h.Health().Restarts == 1 })
	if why := h.Health().LastExit; why != "it was killed: its streams keep breaking" {
		t.Errorf("unexpected LastExit %q", why)
	}
	leader(t, h, term)
}

func TestTheLeadershipOfAnUnusedLogIsNotHandedOver(t *testing.T) {
	t.Parallel()
	spec := with(t, map[string]any{"transfer": "works"})
	h, err := Launch(t.Context(), spec, discard())
	must.NoError(t, err)
	leader(t, h, 0)
	ctx, stop := context.WithCancelCause(t.Context())
	stop(consensus.ErrLogUnused)
	must.NoError(t, h.Run(ctx))
	if _, err := os.Stat(filepath.Join(spec.Start.DataDir, "group-1-handed-over")); err == nil {
		t.Error("the leadership was handed over")
	}
}
