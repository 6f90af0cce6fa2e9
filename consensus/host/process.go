package host

import (
	"context"
	"crypto/elliptic"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"google.golang.org/grpc"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/internal/child"
	"github.com/quorate/quorate/consensus/internal/wire"
)

// process is one run of a plugin's executable, with everything that it has started.
type process struct {
	*child.Process
	connection
	sockets  string    // the directory of its socket
	identity *Identity // the host's; nil if the two authenticate each other by process id
	death    *os.File  // the pipe's write end; the plugin exits when the host or the kernel closes it
	stdout   *handshakeFinder
	stderr   *stderrLog
}

// startProcess starts the plugin, connects to it and forwards its log output to log. On error it releases everything.
// Errors that require operator action have type *attemptError. The end of ctx kills a plugin that is still starting.
func startProcess(ctx context.Context, spec Spec, log *slog.Logger, dial ...grpc.DialOption) (*process, error) {
	socketDir, err := prepareRunDir(spec.RunDir)
	if err != nil {
		return nil, err
	}
	b, err := spec.openBuild()
	if err != nil {
		return nil, notRun(err)
	}
	defer b.close()
	p := &process{sockets: socketDir, stderr: &stderrLog{log: log}}
	p.stderr.withholding = mayHoldSecrets(spec.Start.Options)
	p.stderr.secrets.Presume(spec.Start.Options, spec.Env)
	p.stdout = newHandshakeFinder(p.stderr.stdout())
	if err := p.start(spec, b, log); err != nil {
		return nil, notRun(spec.notStarted(err))
	}
	defer context.AfterFunc(ctx, p.Kill)()
	failed := p.greet(spec, append(p.stderr.dialOptions(), dial...))
	changed := b.unchanged(spec) // an interpreter opens its script after the start
	if failed == nil && changed == nil {
		return p, nil
	}
	byItself := p.HasExited(0)
	p.Kill()
	p.reap()
	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case changed != nil:
		return nil, notRun(changed)
	}
	return nil, p.failure(failed, byItself)
}

func (p *process) start(spec Spec, b *build, log *slog.Logger) error {
	program, err := spec.program(p.sockets, log)
	if err != nil {
		return err
	}
	if spec.byPID() {
		program.Env = append(program.Env, wire.HostPIDKey+"="+strconv.Itoa(os.Getpid()))
	} else {
		identity, err := NewIdentity(elliptic.P521())
		if err != nil {
			return err
		}
		p.identity, program.Env = &identity, append(program.Env, "PLUGIN_CLIENT_CERT="+string(identity.PEM))
	}
	read, write, err := os.Pipe()
	if err != nil {
		return fmt.Errorf("create the pipe to the plugin: %w", err)
	}
	defer read.Close() // the child has its own copy
	c := child.Command{
		Program: program, Files: []*os.File{read}, Stdout: p.stdout, Stderr: p.stderr,
		Alone: spec.Name != External, Check: func() error { return b.unchanged(spec) },
	}
	if !spec.Lines { // the bridge opens the file by its path, as an interpreter does
		b.pin(&c, p.sockets)
	}
	withTimerSlack(func() { p.Process, err = child.Start(c) })
	if err != nil {
		return errors.Join(err, write.Close())
	}
	p.death = write
	return nil
}

// greet waits for the handshake line, and connects.
func (p *process) greet(spec Spec, dial []grpc.DialOption) *attemptError {
	deadline := time.Now().Add(spec.Supervision.StartTimeout)
	select {
	case <-p.stdout.complete:
	case <-p.Exited():
	case <-time.After(time.Until(deadline)):
		return p.silent(spec)
	}
	line := p.stdout.greeting().handshake
	if line == "" {
		if p.HasExited(time.Until(deadline)) {
			return p.endedEarly(spec)
		}
		return spec.incurable("do not redirect its stdout", "closed its stdout without printing the handshake line%s", p.printedInstead())
	}
	h, failed := spec.parseHandshake(line, p.identity != nil)
	if failed != nil {
		if p.HasExited(exitWait/10) && (p.exitCode() == consensus.ExitStorage || p.exitCode() == consensus.ExitLocked) {
			return judge(failed.err, p.exitCode())
		}
		return failed
	}
	watchdog := time.AfterFunc(spec.Supervision.StartTimeout, p.Kill) // go-plugin has no timeout of its own
	err := p.connect(spec, h, dial)
	if !watchdog.Stop() {
		err = fmt.Errorf("no answer within %s", spec.Supervision.StartTimeout)
	}
	if err != nil {
		return spec.curable("serve gRPC there before printing the line", "cannot be reached at the address in its handshake line (%v)", err)
	}
	return nil
}

// unanswered explains a call that failed because the process ended. gRPC does not tell a server that its answer has
// left, so on a busy machine a plugin's exit can overtake the answer that gives the reason. Its log still has it.
func (p *process) unanswered(err error) error {
	if said := p.stderr.lastError(); said != "" {
		return fmt.Errorf("%w (%s); its last error: %s", err, p.Ending(), said)
	}
	return fmt.Errorf("%w (%s)", err, p.Ending())
}

// Ending describes how the process has ended. A launcher that exits ends its plugin too (rule L4), and both exit with 0.
// The keeper sees that once the plugin serves; before, only the plugin's last words tell.
func (p *process) Ending() string {
	orphaned := func(line string) bool { return strings.Contains(line, "the parent process changed") }
	if p.Abandoned() || p.exitCode() == consensus.ExitOK && slices.ContainsFunc(p.stderr.last(), orphaned) {
		return p.Process.Ending() + ", because its launcher exited and left it in the background; start the plugin with exec, or wait for it"
	}
	return p.Process.Ending()
}

// exitCode returns the exit code once the process has been reaped, or -1 if a signal killed it.
func (p *process) exitCode() int { return p.State().ExitCode() }

// killHung makes the process dump its goroutines to stderr first, if it can.
func (p *process) killHung(grace time.Duration) {
	defer time.AfterFunc(grace, p.Kill).Stop()
	_ = p.SignalServer(syscall.SIGQUIT) // fails only if it is gone
	<-p.Exited()
}

// reap releases the resources of a process that has exited or failed to start.
func (p *process) reap() {
	p.disconnect()
	p.stderr.release()
	_ = p.death.Close()
	_ = removeSockets(p.sockets) // leftovers are removed at the next start
}
