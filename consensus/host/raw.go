package host

import (
	"io"
	"os"
	"syscall"
	"time"

	"github.com/quorate/quorate/consensus/internal/child"
)

// KeeperName is the command line of the process between a host and an external plugin, which ends everything that the
// plugin leaves behind.
const KeeperName = child.KeeperName

// Raw is a plugin's process without a connection, for tools that examine the handshake themselves. As under a [Host],
// no process that it starts outlives it or the caller.
type Raw struct{ p *child.Process }

// StartRaw starts args[0] with the variables that plugins inherit and those in env, and with pipe as the descriptor of
// [Greeting]. It closes stdout and stderr at the end of their output.
func StartRaw(args, env []string, pipe *os.File, stdout, stderr io.WriteCloser) (Raw, error) {
	program := child.Program{Path: args[0], Args: args, Env: append(inherited(), env...)}
	p, err := child.Start(child.Command{Program: program, Files: []*os.File{pipe}, Stdout: stdout, Stderr: stderr})
	return Raw{p}, err
}

// Greeted notes the handshake line. Before it, a launcher may exit with 0 and leave the plugin in the background.
func (r Raw) Greeted() { r.p.Serving(0) }

// Signal sends a signal to the process.
func (r Raw) Signal(s syscall.Signal) error { return r.p.Signal(s) }

// Wait waits up to limit, and returns how the process ended, or nil if it has not.
func (r Raw) Wait(limit time.Duration) *os.ProcessState {
	r.p.HasExited(limit)
	return r.p.State()
}

// Kill kills the process with everything that it has started, and waits for that.
func (r Raw) Kill() { r.p.Kill() }
