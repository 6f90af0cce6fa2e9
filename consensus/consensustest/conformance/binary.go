package conformance

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"os/exec"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensustest/fsyncpause"
	"github.com/quorate/quorate/consensus/host"
)

// stopGrace is how long an orderly stop may take.
const stopGrace = 10 * time.Second

// Binary is the front for real plugins: every replica is a process behind the
// real handshake, in any language.
type Binary struct {
	// Plugin specifies what to run. Only Name, Path, SHA256, Args, Lines, Env and Supervision are used.
	Plugin host.Spec
	// Executable is run with "plugin serve NAME" for a built-in backend. It defaults to the current program.
	Executable string
	// Gatekeeper is a program that calls fsyncpause.Exec when its first argument is fsyncpause.Command. Without one the
	// syncs of plugins cannot be blocked, so durability is not checked.
	Gatekeeper string
	// ScratchDir holds sockets and other temporary files.
	ScratchDir string
	// Log receives the plugins' log output.
	Log *slog.Logger
}

// Name implements Front.
func (b Binary) Name() string { return "binary" }

func (b Binary) spec() host.Spec {
	s := b.Plugin
	s.RunDir = b.ScratchDir
	if b.Executable != "" && s.Name != host.External {
		s = host.Spec{Name: host.External, Path: b.Executable, Args: []string{"plugin", "serve", s.Name}, Env: s.Env, RunDir: s.RunDir}
	}
	return s
}

// Describe implements Front.
func (b Binary) Describe(ctx context.Context) (consensus.Description, error) {
	d, _, err := host.Describe(ctx, b.spec(), b.Log)
	return d, err
}

// Validate implements Front.
func (b Binary) Validate(ctx context.Context, options json.RawMessage) ([]consensus.Diagnostic, error) {
	s := b.spec()
	s.Start.Options = options
	_, problems, err := host.Describe(ctx, s, b.Log)
	return problems, err
}

// Launch implements Front.
func (b Binary) Launch(ctx context.Context, l Launch) (Replica, error) {
	s := b.spec()
	s.Start, s.Groups, s.RunDir = l.Start, l.Groups, l.RunDir
	if len(l.Env) > 0 {
		env := maps.Clone(l.Env)
		maps.Copy(env, s.Env)
		s.Env = env
	}
	var gate *fsyncpause.Gate
	if l.Gated {
		var err error
		if s, gate, err = b.behindGate(s); err != nil {
			return nil, err
		}
	}
	bare, err := host.LaunchBare(ctx, s, b.Log, l.dial()...)
	if err != nil {
		if gate != nil {
			gate.Close()
		}
		return nil, err
	}
	return process{bare, gate}, nil
}

// behindGate makes the gatekeeper start the plugin in s.
func (b Binary) behindGate(s host.Spec) (host.Spec, *fsyncpause.Gate, error) {
	path, args, err := executable(s)
	if err != nil {
		return s, nil, err
	}
	gate, err := fsyncpause.New()
	if err != nil {
		return s, nil, err
	}
	s.Name, s.Path, s.SHA256, s.Args = host.External, b.Gatekeeper, "", gate.Args(path, args...)
	s.Lines = false // args start the bridge
	return s, gate, nil
}

// holdsSyncs implements gatekeeper.
func (b Binary) holdsSyncs() error {
	if b.Gatekeeper == "" {
		return errors.New("no program was given that can hold back the syncs of a plugin")
	}
	gate, err := fsyncpause.New()
	if err == nil {
		gate.Close()
	}
	return err
}

func (b Binary) passesEnvironment() bool { return true }

// command implements commander.
func (b Binary) command(ctx context.Context, env ...string) (*exec.Cmd, error) {
	s := b.spec()
	path, args, err := executable(s)
	if err != nil {
		return nil, err
	}
	cmd := exec.CommandContext(ctx, path, args...)
	cmd.Env = append([]string{"PATH=" + os.Getenv("PATH")}, env...)
	for k, v := range s.Env {
		cmd.Env = append(cmd.Env, k+"="+v)
	}
	return cmd, nil
}

// executable returns the program that s names, and its arguments.
func executable(s host.Spec) (path string, args []string, err error) {
	if s.Name == host.External && !s.Lines {
		return s.Path, s.Args, nil
	}
	self, err := os.Executable()
	if err != nil {
		return "", nil, fmt.Errorf("find this program: %w", err)
	}
	if s.Name == host.External {
		return self, host.BridgeArgs(s.Path, s.Args), nil
	}
	return self, []string{"plugin", "serve", s.Name}, nil
}

// process adapts a host.Bare to Process.
type process struct {
	*host.Bare
	syncs *fsyncpause.Gate // nil: syncs are not blocked
}

var _ interface {
	Process
	groupKeeper
} = process{}

// Stop implements Replica.
func (p process) Stop() error {
	defer p.closeGate()
	return p.Bare.Stop(stopGrace)
}

// Kill implements Replica.
func (p process) Kill() {
	p.Bare.Kill()
	p.closeGate()
}

func (p process) closeGate() {
	if p.syncs != nil {
		p.syncs.Close()
	}
}

// gate implements gated.
func (p process) gate() (gate, error) { return p.syncs, p.syncs.Ready() }

// exitCodeOf returns the exit code that a failed launch carries, or -1.
func exitCodeOf(err error) int {
	exit, ok := errors.AsType[*host.ExitError](err)
	switch {
	case !ok:
		return -1
	case exit.Exited != nil && isCrash(exit.Exited.ExitCode()):
		return exit.Exited.ExitCode() // Code is what a broker would exit with
	default:
		return exit.Code
	}
}
