// Package child runs a plugin's program so that nothing it starts is left behind, and no wait for it is unlimited.
//
// A program that may start others runs below a keeper: a second instance of the current executable, which this
// package's init function takes over. The keeper adopts every orphan below it. It kills them all when the program ends,
// when the host asks, or when the host dies, and then exits with the program's status. Only Linux can adopt orphans;
// elsewhere the keeper kills the program's process group.
package child

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"sync"
	"syscall"
	"time"
)

const (
	// killWait is how long killed processes may take to end. One that waits for a hung disk cannot.
	killWait = 10 * time.Second
	// drainWait is how long output is read after the end, in case another process still holds a pipe.
	drainWait = 2 * time.Second
)

// Program is what the system is asked to run.
type Program struct {
	Path string
	Args []string // including the program's name
	Env  []string // the last value of a variable wins
}

// Command describes a start.
type Command struct {
	Program
	// Files become the descriptors from 3 on.
	Files []*os.File
	// Stdout and Stderr receive the output, and are closed at its end.
	Stdout, Stderr io.WriteCloser
	// Alone promises that the program starts no other process, so that it needs no keeper.
	Alone bool
	// Check, if set, is called immediately before and after a keeper starts the program. An error undoes the start.
	Check func() error
}

// ExecError is returned when the system refuses to run the program.
type ExecError struct{ Errno syscall.Errno }

func (e ExecError) Error() string { return e.Errno.Error() }

// Process is a program with everything that it has started. Its methods may be called concurrently.
type Process struct {
	cmd    *exec.Cmd   // the keeper, if there is one
	keeper *keeperLink // may be nil

	end    sync.Once
	exited chan struct{}
	state  *os.ProcessState
}

// Self returns a path to the running executable. On Linux it works even if the file has been replaced.
func Self() (string, error) {
	if runtime.GOOS == "linux" {
		return "/proc/self/exe", nil
	}
	return os.Executable()
}

// ExcludeOthers adds all rights of other users to the umask of this process and of its later children.
func ExcludeOthers() {
	old := syscall.Umask(0o077) // the umask cannot be read without setting it
	syscall.Umask(old | 0o007)
}

// Start starts a program in a process group of its own, so that Ctrl-C reaches only the host.
func Start(c Command) (*Process, error) {
	stdout, err := newOutput(c.Stdout)
	if err != nil {
		return nil, err
	}
	stderr, err := newOutput(c.Stderr)
	if err != nil {
		return nil, errors.Join(err, stdout.write.Close())
	}
	p := &Process{cmd: &exec.Cmd{SysProcAttr: &syscall.SysProcAttr{Setpgid: true}}, exited: make(chan struct{})}
	if c.Alone {
		p.cmd.Path, p.cmd.Args, p.cmd.Env = c.Path, c.Args, c.Env
		p.cmd.Stdout, p.cmd.Stderr, p.cmd.ExtraFiles = stdout.write, stderr.write, c.Files
		err = p.cmd.Start()
	} else {
		p.keeper, err = startKeeper(p.cmd, append([]*os.File{stdout.write, stderr.write}, c.Files...))
	}
	_, _ = stdout.write.Close(), stderr.write.Close() // the child has its own copies
	if err != nil {
		return nil, err
	}
	go p.wait(stdout, stderr)
	if p.keeper != nil {
		if err := p.keeper.start(c); err != nil {
			p.Kill()
			return nil, err
		}
	}
	return p, nil
}

func (p *Process) wait(outputs ...*output) {
	if p.keeper != nil {
		p.keeper.listen()
	}
	_ = p.cmd.Wait() // the result is in ProcessState
	deadline := time.Now().Add(drainWait)
	for _, o := range outputs {
		o.drain(deadline)
	}
	p.ended(p.cmd.ProcessState)
}

func (p *Process) ended(state *os.ProcessState) {
	p.end.Do(func() {
		p.state = state
		close(p.exited)
	})
}

// PID returns the program's process id, or the plugin's if a launcher has left it in the background.
func (p *Process) PID() int {
	if p.keeper != nil {
		return int(p.keeper.pid.Load())
	}
	return p.cmd.Process.Pid
}

// Serving notes that the start is over, and that the process pid (0: unknown) serves the plugin's socket. Until then,
// an exit with 0 is taken for that of a launcher which has left the plugin in the background.
func (p *Process) Serving(pid int) {
	if p.keeper != nil {
		_ = p.keeper.ask(order{Verb: verbServing, Number: pid}) // fails if it has ended, which Exited reports
	}
}

// Signal sends a signal to the process of PID.
func (p *Process) Signal(s syscall.Signal) error { return p.signal(verbSignal, s) }

// SignalServer is like Signal, but passes over a launcher if it can.
func (p *Process) SignalServer(s syscall.Signal) error { return p.signal(verbSignalServer, s) }

func (p *Process) signal(v verb, s syscall.Signal) error {
	if p.keeper != nil {
		return p.keeper.ask(order{Verb: v, Number: int(s)})
	}
	return p.cmd.Process.Signal(s)
}

// Kill kills all processes, and closes Exited even if the system cannot end one of them.
func (p *Process) Kill() {
	if p.keeper != nil {
		_ = p.cmd.Process.Signal(syscall.SIGCONT) // these fail only if it has ended
		_ = p.keeper.send(order{Verb: verbKill})
		if p.HasExited(killWait) {
			return
		}
	}
	_ = p.cmd.Process.Kill() // fails only if it has ended
	if !p.HasExited(killWait) {
		p.ended(nil)
	}
}

// Exited is closed once all processes have ended and their output has been read.
func (p *Process) Exited() <-chan struct{} { return p.exited }

// HasExited waits up to wait for Exited.
func (p *Process) HasExited(wait time.Duration) bool {
	select {
	case <-p.exited:
		return true
	default:
	}
	select {
	case <-p.exited:
		return true
	case <-time.After(wait):
		return false
	}
}

// State returns how the program ended, or nil if it has not.
func (p *Process) State() *os.ProcessState {
	select {
	case <-p.exited:
		return p.state
	default:
		return nil
	}
}

// Abandoned reports whether the run has ended because a launcher exited while its plugin was serving.
func (p *Process) Abandoned() bool { return p.keeper != nil && p.keeper.abandoned.Load() }

// Ending describes State.
func (p *Process) Ending() string {
	if state := p.State(); state != nil {
		return state.String()
	}
	return fmt.Sprintf("process %d has not ended", p.PID())
}
