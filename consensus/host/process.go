package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/go-plugin"
	"google.golang.org/grpc"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/internal/wire"
	"github.com/quorate/quorate/consensus/sdk"
)

// process is one run of a plugin's executable.
type process struct {
	cmd     *exec.Cmd
	plugin  *plugin.Client
	conn    *grpc.ClientConn
	sockets string          // the directory of its socket
	exited  <-chan struct{} // closed when the process has been reaped
	death   *os.File        // the pipe's write end; the plugin exits when the host or the kernel closes it
	stderr  *stderrLog
	dial    []grpc.DialOption
}

// startProcess starts the plugin, connects to it and forwards its log output to log. On error it releases everything.
// Errors that require operator action have type *attemptError. The end of ctx kills a plugin that is still starting.
func startProcess(ctx context.Context, spec Spec, log *slog.Logger, dial ...grpc.DialOption) (*process, error) {
	socketDir, err := prepareRunDir(spec.RunDir)
	if err != nil {
		return nil, err
	}
	alive, kill := context.WithCancel(context.WithoutCancel(ctx))
	spare := context.AfterFunc(ctx, kill)
	defer spare()
	cmd, err := spec.command(alive, socketDir, log)
	if err != nil {
		return nil, err
	}
	read, write, err := os.Pipe()
	if err != nil {
		return nil, fmt.Errorf("create the pipe to the plugin: %w", err)
	}
	cmd.ExtraFiles = []*os.File{read}
	p := &process{cmd: cmd, sockets: socketDir, death: write, stderr: &stderrLog{log: log}, dial: dial}
	p.plugin = plugin.NewClient(p.clientConfig(spec))
	err = p.connect(spec)
	_ = read.Close() // the child has its own copy
	if err != nil {
		p.reap()
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		return nil, p.startFailure(spec, err)
	}
	return p, nil
}

func (p *process) clientConfig(spec Spec) *plugin.ClientConfig {
	byPID, dial := spec.byPID(), wire.DialOptions()
	if byPID {
		p.cmd.Env = append(p.cmd.Env, wire.HostPIDKey+"="+strconv.Itoa(os.Getpid()))
		dial = append(dial, wire.PeerProcess{PID: p.pid, Refused: func() { spec.pidRefused.Store(true) }}.DialOptions()...)
	}
	return &plugin.ClientConfig{
		HandshakeConfig: plugin.HandshakeConfig{
			ProtocolVersion: sdk.ProtocolVersion, MagicCookieKey: sdk.CookieKey, MagicCookieValue: sdk.CookieValue,
		},
		VersionedPlugins: map[int]plugin.PluginSet{sdk.ProtocolVersion: {sdk.PluginName: dialedPlugin{}}},
		Cmd:              p.cmd,
		SecureConfig:     spec.secureConfig(),
		AllowedProtocols: []plugin.Protocol{plugin.ProtocolGRPC},
		AutoMTLS:         !byPID,
		GRPCDialOptions:  append(dial, p.dial...),
		SkipHostEnv:      true,
		StartTimeout:     spec.Supervision.StartTimeout,
		Stderr:           p.stderr, // the adapter to slog; go-plugin's own log adds nothing
		Logger:           hclog.New(&hclog.LoggerOptions{Level: hclog.Off}),
	}
}

// connect uses go-plugin to start the process, perform the handshake and connect.
func (p *process) connect(spec Spec) (err error) {
	withTimerSlack(func() { _, err = p.plugin.Start() })
	if err != nil {
		return err
	}
	// From here on, go-plugin has no timeout of its own.
	watchdog := time.AfterFunc(spec.Supervision.StartTimeout, func() { _ = p.cmd.Process.Kill() })
	defer watchdog.Stop()
	rpc, err := p.plugin.Client()
	if err != nil {
		return err
	}
	raw, err := rpc.Dispense(sdk.PluginName)
	if err != nil {
		return err
	}
	d, ok := raw.(dialed)
	if !ok {
		return fmt.Errorf("go-plugin returned a %T", raw)
	}
	p.conn, p.exited = d.conn, d.exited
	return nil
}

// startFailure explains in one sentence why the process did not come up.
func (p *process) startFailure(spec Spec, err error) error {
	if errors.Is(err, plugin.ErrChecksumsDoNotMatch) {
		return spec.wrongChecksum()
	}
	var major int
	if n, _ := fmt.Sscanf(err.Error(), "incompatible API version with plugin. Plugin version: %d", &major); n == 1 {
		return finalError(consensus.ExitConfig, "the consensus plugin %s speaks version %d of the contract, this broker version %d: install a plugin built for this broker", p.cmd.Path, major, sdk.ProtocolVersion)
	}
	if p.cmd.ProcessState == nil {
		return fmt.Errorf("start the consensus plugin %s: %w", p.cmd.Path, err)
	}
	err = errors.New(firstWords(err.Error()))
	if tail := p.stderr.last(); len(tail) > 0 {
		err = fmt.Errorf("it said: %s", cmp.Or(p.stderr.crashed(), tail[len(tail)-1]))
	}
	name := spec.Name
	if name == External {
		name = spec.Path
	}
	how := fmt.Sprintf("ended during its start (%s)", p.cmd.ProcessState)
	if p.exitCode() < 0 { // killed by go-plugin after a bad handshake
		how = "was stopped during its start"
	}
	return p.failure(fmt.Errorf("the consensus plugin %s %s: %w", name, how, err), p.exitCode() >= 0)
}

// unanswered explains a call that failed because the process ended. gRPC does not tell a server that its answer has
// left, so on a busy machine a plugin's exit can overtake the answer that gives the reason. Its log still has it.
func (p *process) unanswered(err error) error {
	if said := p.stderr.lastError(); said != "" {
		return fmt.Errorf("%w (%s); its last error: %s", err, p.cmd.ProcessState, said)
	}
	return fmt.Errorf("%w (%s)", err, p.cmd.ProcessState)
}

// firstWords reduces go-plugin's error to one line, dropping its usually wrong guesses
// about the file.
func firstWords(complaint string) string {
	complaint, _, _ = strings.Cut(complaint, "\nThis usually means")
	complaint, _, _ = strings.Cut(complaint, "\n\nAdditional notes")
	return strings.Join(strings.Fields(complaint), " ")
}

func (p *process) pid() int { return p.cmd.Process.Pid }

// exitCode returns the exit code once the process has been reaped, or -1 if a signal killed it.
func (p *process) exitCode() int {
	if p.cmd.ProcessState == nil {
		return -1
	}
	return p.cmd.ProcessState.ExitCode()
}

// hasExited waits up to wait for the process to end.
func (p *process) hasExited(wait time.Duration) bool {
	select {
	case <-p.exited:
		return true
	case <-time.After(wait):
		return false
	}
}

// kill kills the process by pid. It never calls the plugin, which may be hung.
func (p *process) kill() {
	_ = p.cmd.Process.Kill() // fails only if it is gone
	<-p.exited
}

// killHung makes the process dump its goroutines to stderr first, if it can.
func (p *process) killHung(grace time.Duration) {
	_ = p.cmd.Process.Signal(syscall.SIGQUIT)
	if !p.hasExited(grace) {
		p.kill()
	}
}

// reap releases the resources of a process that has exited or failed to start.
func (p *process) reap() {
	p.plugin.Kill() // the process is gone: this only closes the connection
	_ = p.death.Close()
	_ = removeSockets(p.sockets) // leftovers are removed at the next start
}

// dialedPlugin is the host's half of a go-plugin plugin.
type dialedPlugin struct{ plugin.NetRPCUnsupportedPlugin }

// dialed is a go-plugin client's handle on a running process.
type dialed struct {
	conn   *grpc.ClientConn
	exited <-chan struct{}
}

// GRPCClient implements plugin.GRPCPlugin. ctx ends when the process exits.
func (dialedPlugin) GRPCClient(ctx context.Context, _ *plugin.GRPCBroker, conn *grpc.ClientConn) (any, error) {
	return dialed{conn: conn, exited: ctx.Done()}, nil
}

// GRPCServer implements plugin.GRPCPlugin; a host is never a plugin's server.
func (dialedPlugin) GRPCServer(*plugin.GRPCBroker, *grpc.Server) error {
	return errors.New("not a plugin")
}
