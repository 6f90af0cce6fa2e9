package lab

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/quorate/quorate/consensus/consensustest/fsyncpause"
	"github.com/quorate/quorate/consensus/host"
)

// outputWait is how long a plugin that outlives its broker may keep writing to Node.Output.
const outputWait = 15 * time.Second

// Node is one quorate process and its plugin.
type Node struct {
	ID                          int
	Client, Broker, Raft, Admin string // addresses
	Dir                         string
	Stderr                      *os.File  // the process's stderr; nil: a log file in the cluster's directory
	Output                      io.Writer // receives stdout and stderr instead of the log file, unless it is nil
	Binary                      string    // the node's own executable; empty: the cluster's
	cluster                     *Cluster
	join                        []*Node // the seeds of a joining node; nil for founders
	raftProxy                   string  // where the other nodes reach Raft; empty without proxies
	backend, role               string  // as in the config file
	sections                    map[string]Section
	endpoints                   map[string]endpoint // by section; they outlive their sections
	pid                         atomic.Int64        // PID may be called concurrently
	disk                        gatedDisk
	cmd                         *exec.Cmd
	exited                      chan struct{} // closed once cmd has ended
	waitErr                     error         // result of cmd.Wait, valid once exited is closed
}

// Start starts the node's process.
func (n *Node) Start() error {
	if launch := n.cluster.Launch; launch != nil {
		return launch(n, n.startHere)
	}
	return n.startHere()
}

func (n *Node) startHere() error {
	if n.cluster.Gated && !n.Running() {
		return n.start(n.disk.renew())
	}
	return n.start(nil)
}

// start starts the node's process, behind the gate unless that is nil.
func (n *Node) start(gate *fsyncpause.Gate) error {
	if n.Running() {
		return fmt.Errorf("node %d is already running", n.ID)
	}
	log, err := os.OpenFile(n.logFile(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o640)
	if err != nil {
		return err
	}
	defer log.Close() // the child has its own copy
	cmd := exec.Command(cmp.Or(n.Binary, n.cluster.Binary), "serve", "--config", n.ConfigFile())
	cmd.Args = append(cmd.Args, n.cluster.Flags...)
	if n.cluster.Racks {
		cmd.Args = append(cmd.Args, fmt.Sprint("--rack=rack-", n.ID))
	}
	if gate != nil {
		cmd.Args = append(cmd.Args[:1:1], gate.Args(cmd.Path, cmd.Args[1:]...)...)
	}
	cmd.Stdout, cmd.Stderr = log, log
	if n.Output != nil {
		cmd.Stdout, cmd.Stderr, cmd.WaitDelay = n.Output, n.Output, outputWait
	}
	if n.Stderr != nil {
		cmd.Stderr = n.Stderr
	}
	cmd.Dir = cmp.Or(n.cluster.WorkDir, n.Dir)
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "QUORATE_") })
	cmd.Env = slices.Concat(cmd.Env, []string{"TMPDIR=" + n.cluster.temp}, n.cluster.Env)
	cmd.SysProcAttr = dieWithParent()
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("start node %d: %w", n.ID, err)
	}
	n.cmd, n.exited = cmd, make(chan struct{})
	n.pid.Store(int64(cmd.Process.Pid))
	detach := n.cluster.network.attach(n.ID, cmd.Process.Pid)
	go func(exited chan struct{}) {
		n.waitErr = cmd.Wait()
		detach()
		close(exited)
	}(n.exited)
	return nil
}

// Running reports whether the process was started and has not ended.
func (n *Node) Running() bool {
	if n.exited == nil {
		return false
	}
	select {
	case <-n.exited:
		return false
	default:
		return true
	}
}

// PID returns the broker's process id.
func (n *Node) PID() int { return int(n.pid.Load()) }

// Kill sends SIGKILL to the broker and waits for it to exit. Its plugin must notice on its own.
func (n *Node) Kill() error {
	if err := n.cmd.Process.Signal(syscall.SIGKILL); err != nil {
		return fmt.Errorf("kill node %d: %w", n.ID, err)
	}
	<-n.exited
	return nil
}

// End is like Kill, but for a broker that may have exited, or may be about to exit, on its own.
func (n *Node) End() error {
	if !n.Running() {
		return nil
	}
	if err := n.cmd.Process.Signal(syscall.SIGKILL); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("kill node %d: %w", n.ID, err)
	}
	<-n.exited
	return nil
}

// Stop sends SIGTERM to the broker and waits for it to exit.
func (n *Node) Stop(ctx context.Context) error {
	if err := n.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		return fmt.Errorf("stop node %d: %w", n.ID, err)
	}
	select {
	case <-n.exited:
		return n.waitErr
	case <-ctx.Done():
		return fmt.Errorf("stop node %d: %w", n.ID, ctx.Err())
	}
}

// Signal sends the broker a signal.
func (n *Node) Signal(s syscall.Signal) error { return n.cmd.Process.Signal(s) }

// Pause stops the broker with SIGSTOP; Resume lets it continue.
func (n *Node) Pause() error {
	if err := n.cmd.Process.Signal(syscall.SIGSTOP); err != nil {
		return err
	}
	return awaitStopped(n.PID())
}

// Resume lets a paused broker continue.
func (n *Node) Resume() error { return n.cmd.Process.Signal(syscall.SIGCONT) }

// isPlugin distinguishes a plugin's command line from a broker's or a keeper's. An external plugin may have any
// command line.
func (c *Cluster) isPlugin(commandLine []byte) bool {
	if c.External != "" || len(c.Sections) > 0 {
		return !bytes.Contains(commandLine, []byte("serve\x00--config")) && string(commandLine) != host.KeeperName+"\x00"
	}
	return bytes.Contains(commandLine, []byte("plugin\x00serve"))
}

// PluginPID returns the process id of the plugin that keeps the node's metadata log. During a switch it is either of the
// two.
func (n *Node) PluginPID() (int, error) {
	pids, err := n.PluginPIDs()
	if err != nil {
		return 0, err
	}
	pid, ok := metadataPlugin(pids, n.DataDir())
	if !ok {
		return 0, fmt.Errorf("node %d has no plugin process", n.ID)
	}
	return pid, nil
}

// metadataPlugin prefers a process that has opened a metadata log. The others may only be answering the node's query
// of a backend, or be about to carry topics.
func metadataPlugin(pids []int, dataDir string) (pid int, ok bool) {
	pids = slices.DeleteFunc(pids, func(pid int) bool { return carries(pid, "") })
	if len(pids) == 0 {
		return 0, false
	}
	logs := filepath.Join(dataDir, "consensus") + "/"
	opened := slices.IndexFunc(pids, func(pid int) bool {
		return slices.ContainsFunc(openFiles(pid), func(name string) bool { return strings.Contains(name, logs) })
	})
	return pids[max(opened, 0)], true
}

// KillPlugin sends SIGKILL to the plugin.
func (n *Node) KillPlugin() error {
	pid, err := n.PluginPID()
	if err != nil {
		return err
	}
	return syscall.Kill(pid, syscall.SIGKILL)
}

// PausePlugin stops the plugin with SIGSTOP and returns a function that resumes it. The broker may
// have killed it by then, which is not an error.
func (n *Node) PausePlugin() (resume func() error, err error) {
	pid, err := n.PluginPID()
	if err != nil {
		return nil, err
	}
	return pausePlugin(pid)
}

func pausePlugin(pid int) (resume func() error, err error) {
	if err = syscall.Kill(pid, syscall.SIGSTOP); err == nil {
		err = awaitStopped(pid)
	}
	return func() error {
		if err := syscall.Kill(pid, syscall.SIGCONT); !errors.Is(err, syscall.ESRCH) {
			return err
		}
		return nil
	}, err
}

// Plugins returns the process ids of every plugin running in the cluster's directory, including orphans.
// It needs Linux.
func (c *Cluster) Plugins() ([]int, error) { return c.pluginsIn(c.Dir) }

// Plugins is like Cluster.Plugins for one node.
func (n *Node) Plugins() ([]int, error) { return n.cluster.pluginsIn(n.Dir) }

func (c *Cluster) pluginsIn(root string) ([]int, error) {
	commands, err := filepath.Glob("/proc/[0-9]*/cmdline")
	if err != nil {
		return nil, err
	}
	var pids []int
	for _, name := range commands {
		command, err := os.ReadFile(name)
		if err != nil || !c.isPlugin(command) {
			continue // ended meanwhile, or another program
		}
		dir, err := os.Readlink(filepath.Join(filepath.Dir(name), "cwd"))
		if err != nil || dir != root && !strings.HasPrefix(dir, root+string(filepath.Separator)) {
			continue
		}
		pid, err := strconv.Atoi(filepath.Base(filepath.Dir(name)))
		if err != nil {
			return nil, err
		}
		pids = append(pids, pid)
	}
	return pids, nil
}

// Ready asks the node whether it is ready.
func (n *Node) Ready(ctx context.Context) (bool, string) {
	if !n.Running() {
		return false, fmt.Sprintf("node %d has ended: %v\n%s", n.ID, n.waitErr, n.tail(20))
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.Admin+"/readyz", http.NoBody)
	if err != nil {
		return false, err.Error()
	}
	resp, err := (&http.Client{Transport: n.cluster.Login.Admin, Timeout: time.Second}).Do(req)
	if err != nil {
		return false, err.Error()
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, 4096))
	return err == nil && resp.StatusCode == http.StatusOK, string(body)
}

// AwaitReady waits until the node is ready, and fails if it exits.
func (n *Node) AwaitReady(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	err := Await(ctx, fmt.Sprintf("node %d to be ready", n.ID), func(ctx context.Context) (bool, string) {
		ok, seen := n.Ready(ctx)
		if !ok && !n.Running() {
			cancel(errors.New("the process has ended"))
		}
		return ok, seen
	})
	return err
}

func (n *Node) logFile() string {
	return filepath.Join(n.cluster.Dir, fmt.Sprintf("node-%d.log", n.ID))
}

// ConfigFile returns the path of the node's config file.
func (n *Node) ConfigFile() string {
	return filepath.Join(n.cluster.Dir, fmt.Sprintf("node-%d.yaml", n.ID))
}

// DataDir returns the node's data directory.
func (n *Node) DataDir() string { return filepath.Join(n.Dir, "data") }

func (n *Node) tail(lines int) string {
	b, err := os.ReadFile(n.logFile())
	if err != nil {
		return err.Error()
	}
	all := strings.Split(strings.TrimRight(string(b), "\n"), "\n")
	return strings.Join(all[max(0, len(all)-lines):], "\n")
}

// Log returns what the node has logged so far, across restarts.
func (n *Node) Log() (string, error) {
	b, err := os.ReadFile(n.logFile())
	return string(b), err
}

// Rejoin writes a config file with which the node joins the cluster through seeds. Without seeds it is configured as an
// initial node again.
func (n *Node) Rejoin(seeds ...*Node) error {
	n.join = seeds
	return n.writeConfig()
}

// AwaitEnd waits until the process exits on its own, and returns its exit code.
func (n *Node) AwaitEnd(ctx context.Context) (code int, err error) {
	select {
	case <-n.exited:
	case <-ctx.Done():
		return 0, fmt.Errorf("node %d is still running: %w", n.ID, ctx.Err())
	}
	if exit, ok := errors.AsType[*exec.ExitError](n.waitErr); ok {
		return exit.ExitCode(), nil
	}
	return 0, n.waitErr
}

// Ending says how the process ended. The node must not be running.
func (n *Node) Ending() string {
	if n.waitErr == nil {
		return "exit code 0"
	}
	return n.waitErr.Error()
}

// Others returns the other nodes of the cluster.
func (n *Node) Others() (others []*Node) {
	for _, o := range n.cluster.Nodes() {
		if o != n {
			others = append(others, o)
		}
	}
	return others
}

// Watch calls ended if the process exits before ctx is done. The channel receives true in that case, and false
// otherwise.
func (n *Node) Watch(ctx context.Context, ended func()) <-chan bool {
	out, exited := make(chan bool, 1), n.exited
	go func() {
		select {
		case <-exited:
			ended()
			out <- true
		case <-ctx.Done():
			out <- false
		}
	}()
	return out
}
