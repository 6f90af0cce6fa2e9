package host

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/go-plugin"
	"google.golang.org/grpc"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensuspb"
	"github.com/quorate/quorate/consensus/internal/wire"
	"github.com/quorate/quorate/consensus/sdk"
)

// Bare is an unsupervised backend process: it is started once, and is never
// health-checked, restarted or killed automatically. The conformance kit uses it to cause
// failures that a [Host] would repair. Its methods may be called concurrently.
type Bare struct {
	*client
	proc    *process
	started time.Time

	mu      sync.Mutex // guards current
	current *session
}

// LaunchBare starts the process, the backend and its groups, connecting with dial. It
// returns an *ExitError if the process reported why it failed. Only StartTimeout of the
// supervision settings applies. A bare host sends no health checks, so Start.HostLease
// should be long.
func LaunchBare(ctx context.Context, spec Spec, log *slog.Logger, dial ...grpc.DialOption) (*Bare, error) {
	spec, err := spec.complete()
	if err != nil {
		return nil, specError(err)
	}
	proc, err := startProcess(ctx, spec, log.With("plugin", spec.Label), dial...)
	if err != nil {
		return nil, judge(err, -1).withLastWords()
	}
	b := &Bare{client: newClient(spec.Groups, catalog(spec.GroupsDir), log.With("component", "consensus")), proc: proc, started: time.Now()}
	s, err := b.bringUp(ctx, proc.conn, spec.Start, spec.Groups, storePolicy{})
	if err != nil {
		byItself := !errors.Is(err, consensus.ErrStoreUnreachable) && proc.HasExited(exitWait)
		proc.Kill()
		proc.reap()
		return nil, proc.failure(err, byItself).withLastWords()
	}
	b.current = s
	return b, nil
}

// PID returns the process id.
func (b *Bare) PID() int { return b.proc.PID() }

// Signal sends a signal to the process.
func (b *Bare) Signal(sig os.Signal) error {
	number, ok := sig.(syscall.Signal)
	if !ok {
		return fmt.Errorf("%v is not a signal of this system", sig)
	}
	return b.proc.Signal(number)
}

// Exited is closed once the process has exited and been reaped.
func (b *Bare) Exited() <-chan struct{} { return b.proc.Exited() }

// ExitCode returns the exit code once Exited is closed, or -1 if a signal killed the process.
func (b *Bare) ExitCode() int { return b.proc.exitCode() }

// LastWords returns the plugin's last warnings and errors, oldest first, or its last
// stderr line if there were none. The traceback of a crash precedes them, as one item.
func (b *Bare) LastWords() []string { return b.proc.stderr.lastWords() }

// HangUp closes the pipe that tells the plugin its host is alive, as the kernel does when the host dies.
func (b *Bare) HangUp() { _ = b.proc.death.Close() }

// Kill sends SIGKILL and frees the process's resources. It may be called repeatedly.
// Either Kill or Stop must be called eventually.
func (b *Bare) Kill() {
	b.proc.Kill()
	b.release()
}

// Stop asks the plugin to stop and returns once its process has exited, killing it after a timeout. An exit code other
// than 0 is an error.
func (b *Bare) Stop(grace time.Duration) error {
	ctx, cancel := context.WithTimeout(context.Background(), grace)
	defer cancel()
	req := &consensuspb.StopRequest{GraceMs: wire.Millis(grace)}
	if _, err := consensuspb.NewConsensusClient(b.proc.conn).Stop(ctx, req); err != nil {
		b.Kill()
		return callError(ctx, "stop the plugin", err)
	}
	if !b.proc.HasExited(grace) {
		b.Kill()
		return fmt.Errorf("the plugin answered Stop, but did not exit within %s", grace)
	}
	b.release()
	if code := b.ExitCode(); code != consensus.ExitOK {
		return fmt.Errorf("the plugin was stopped, and exited with %d", code)
	}
	return nil
}

func (b *Bare) release() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.current == nil {
		return
	}
	b.fail(consensus.ErrShuttingDown)
	b.current.end()
	b.current = nil
	b.proc.reap()
}

// Reconnect reopens the proposal and event streams. It returns the position that the
// plugin reports for each group it leads (rule P5).
func (b *Bare) Reconnect(ctx context.Context) ([]*consensuspb.SequencePosition, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.current == nil {
		return nil, consensus.ErrUnavailable
	}
	b.current.end()
	positions, err := b.positions(ctx)
	if err != nil {
		return nil, err
	}
	s, err := openSession(ctx, b.proc.conn, b.client)
	if err != nil {
		return nil, err
	}
	b.current = s
	return positions, nil
}

func (b *Bare) positions(ctx context.Context) ([]*consensuspb.SequencePosition, error) {
	ctx, cancel := context.WithTimeout(ctx, windowWait)
	defer cancel()
	stream, err := consensuspb.NewConsensusClient(b.proc.conn).Propose(ctx)
	if err != nil {
		return nil, callError(ctx, "open the proposal stream", err)
	}
	first, err := stream.Recv()
	if err != nil {
		return nil, callError(ctx, "open the proposal stream", err)
	}
	if first.GetWindow() == nil {
		return nil, fmt.Errorf("the first message of the proposal stream is not a window: %v", first)
	}
	return first.GetWindow().GetPositions(), nil
}

// Ask asks the plugin for its health, as a supervisor does.
func (b *Bare) Ask(ctx context.Context) (loop, sync time.Duration, err error) {
	h, err := consensuspb.NewConsensusClient(b.proc.conn).Health(ctx, &consensuspb.HealthRequest{})
	if err != nil {
		return 0, 0, callError(ctx, "check health", err)
	}
	return wire.Duration(uint32(min(h.GetMaxLoopAgeMs(), 1<<31))), wire.Duration(uint32(min(h.GetCurrentSyncMs(), 1<<31))), nil
}

// Health implements consensus.Client.
func (b *Bare) Health() consensus.Health {
	h := consensus.Health{State: StateRunning, PID: b.PID(), Since: b.started}
	select {
	case <-b.proc.Exited():
		h.State, h.LastExit = StateStopped, b.proc.Ending()
	default:
	}
	return h
}

// Greeting returns the environment that tells a plugin it was started by a host, for
// callers that want to inspect its output. The plugin creates its socket in socketDir and
// treats EOF on descriptor 3 as the host's death. A host also sets PLUGIN_CLIENT_CERT to
// the certificate of its [Identity].
func Greeting(socketDir string) []string {
	return []string{
		sdk.CookieKey + "=" + sdk.CookieValue,
		"PLUGIN_PROTOCOL_VERSIONS=" + strconv.Itoa(sdk.ProtocolVersion),
		plugin.EnvUnixSocketDir + "=" + socketDir,
		sdk.HostFDKey + "=" + hostFD,
		sdk.LogLevelKey + "=" + slog.LevelInfo.String(),
	}
}
