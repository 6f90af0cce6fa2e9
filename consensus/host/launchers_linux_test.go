//go:build !portable

package host

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensuspb"
	"github.com/quorate/quorate/consensus/internal/wire"
	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/slow"
)

// launcher misbehaves around $DIR/plugin. It works in $DIR, by which the tests find all its processes.
type launcher struct {
	name          string
	shell, python string
	// hidesExit is set if the host cannot learn the plugin's exit code.
	hidesExit bool
	// writes is set if a helper waits for the file "go", writes, and then creates the file "written".
	writes bool
}

var launchers = []launcher{
	{name: "helper", shell: "sleep 1000 &\nexec ./plugin"},
	{name: "helper ignores signals", shell: "(trap '' TERM INT HUP QUIT PIPE; while :; do sleep 1000; done) &\nexec ./plugin"},
	{name: "helper in its own session", shell: "(env -i setsid sleep 1000 &)\nexec ./plugin"},
	{name: "stopped helper", shell: "sleep 1000 &\nkill -STOP $!\nexec ./plugin"},
	{name: "no exec", shell: "sleep 1000 &\n./plugin\nexit $?"},
	{name: "waits for its plugin", shell: "./plugin &\nwait $!"},
	{name: "stays after the plugin", shell: "trap '' QUIT TERM\n./plugin\nsleep 1000", hidesExit: true},
	{name: "pipeline", shell: "./plugin | cat", hidesExit: true},
	{name: "leaves at once", shell: "(while kill -0 $$ 2>/dev/null; do sleep 0.01; done; exec ./plugin) &"},
	{name: "kills its group", shell: "trap 'kill -9 0' EXIT\nsetsid sleep 1000 &\n./plugin", hidesExit: true},
	{name: "reads stdin", shell: "cat\nexec ./plugin"},
	{name: "reuses the descriptor", shell: "exec 3>&2\nexec ./plugin"},
	{name: "floods", writes: true, shell: `yes "a line of noise before the handshake" | head -n 20000 >&2
(until [ -e go ]; do sleep 0.05; done; head -c 3000000 /dev/zero; head -c 3000000 /dev/zero >&2; : >written; exec yes) &
exec ./plugin`},
	{name: "subprocess", python: `
subprocess.Popen(["sleep", "1000"], start_new_session=True)
sys.exit(subprocess.call(["./plugin"], pass_fds=[3]))`},
	{name: "closes the descriptor", python: `sys.exit(subprocess.call(["./plugin"]))`},
	{name: "daemon", python: `
if os.fork() == 0:
    os.setsid()
    if os.fork() == 0:
        os.closerange(0, 100)
        os.execve("/bin/sleep", ["sleep", "1000"], {})
    os._exit(0)
os.execv("./plugin", ["plugin"])`},
	{name: "helper takes the lock", writes: true, python: `
if os.fork() == 0:
    os.setsid()
    await_go()
    lock = open("data/LOCK")
    open("written", "w")
    fcntl.flock(lock, fcntl.LOCK_EX)
    time.sleep(1000)
os.execv("./plugin", ["plugin"])`},
	{name: "long line", writes: true, python: `
if os.fork() == 0:
    await_go()
    print("x" * 300_000, flush=True)
    open("written", "w")
    time.sleep(1000)
os.execv("./plugin", ["plugin"])`},
}

const pythonPreamble = `
import fcntl, os, subprocess, sys, time
os.chdir(os.environ["DIR"])
def await_go() -> None:
    while not os.path.exists("go"):
        time.sleep(0.05)
`

var findPython = sync.OnceValues(func() ([]byte, error) {
	return exec.Command("python3", "-c", "import sys; print(sys.executable, end='')").Output()
})

// install writes the launcher, and a plugin that is the given shell script.
func (l launcher) install(t *testing.T, plugin string) (dir string, _ Spec) {
	t.Helper()
	text := "#!/bin/sh\ncd \"$DIR\"\n" + l.shell
	if l.python != "" {
		python, err := findPython()
		if err != nil {
			t.Skipf("needs python3: %v", err)
		}
		text = "#!" + string(python) + " -S" + pythonPreamble + l.python
	}
	dir, err := SocketDir("launcher-")
	must.NoError(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	writeFile(t, dir+"/launcher", text+"\n", 0o700)
	writeFile(t, dir+"/plugin", "#!/bin/sh\necho $$ >pid\n"+plugin+"\n", 0o700)
	spec := externalIn(dir, dir+"/launcher")
	spec.Supervision.StopGrace = 300 * time.Millisecond
	return dir, spec
}

// processesIn returns the live processes whose working directory is dir.
func processesIn(dir string) (pids []int) {
	links, _ := filepath.Glob("/proc/[0-9]*/cwd")
	for _, link := range links {
		if cwd, _ := os.Readlink(link); filepath.Base(cwd) == filepath.Base(dir) {
			pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(link)))
			pids = append(pids, pid)
		}
	}
	return pids
}

func wantNoneIn(t *testing.T, dir string) {
	t.Helper()
	if left := processesIn(dir); len(left) > 0 {
		t.Errorf("processes %v are left", left)
	}
}

func pluginIn(t *testing.T, dir string) (pid int) {
	t.Helper()
	must.Eventually(t, "the plugin's pid", func() bool {
		text, _ := os.ReadFile(dir + "/pid")
		pid, _ = strconv.Atoi(strings.TrimSpace(string(text)))
		return pid > 0
	})
	return pid
}

func (l launcher) awaitWrites(t *testing.T, dir string) {
	t.Helper()
	if l.writes {
		writeFile(t, dir+"/go", "", 0o600)
		must.Eventually(t, "the helper's output", func() bool { return os.Remove(dir+"/written") == nil })
		must.NoError(t, os.Remove(dir+"/go"))
	}
}

//test:omit flakes race:gate
func TestLaunchers(t *testing.T) {
	slow.Test(t)
	for _, l := range launchers {
		for name, test := range map[string]func(*testing.T){
			"failed start": l.failedStart, "hung start": l.hungStart, "crash and stop": l.crashAndStop, "killed host": l.killedHost,
			"failed disk": l.failedDisk,
		} {
			t.Run(l.name+"/"+name, func(t *testing.T) {
				t.Parallel()
				test(t)
			})
		}
	}
}

func (l launcher) failedStart(t *testing.T) {
	dir, spec := l.install(t, "echo no disk >&2; exit 74")
	if spec.Supervision.LaunchAttempts = 1; l.hidesExit {
		spec.Supervision.StartTimeout = 500 * time.Millisecond
	}
	_, err := Launch(t.Context(), spec, discard())
	exit, ok := errors.AsType[*ExitError](err)
	if !ok || !l.hidesExit && (exit.Code != consensus.ExitStorage || !strings.Contains(exit.Reason, "no disk")) {
		t.Errorf("got %v, want the plugin's failure", err)
	}
	wantNoneIn(t, dir)
}

func (l launcher) hungStart(t *testing.T) {
	dir, spec := l.install(t, "sleep 1000")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := make(chan error, 1)
	go func() {
		_, err := Launch(ctx, spec, discard())
		ended <- err
	}()
	pluginIn(t, dir)
	cancel()
	if err := <-ended; !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want the context's error", err)
	}
	wantNoneIn(t, dir)
}

func (l launcher) crashAndStop(t *testing.T) {
	dir, spec := l.install(t, servePlugin)
	h := launchLogging(t, spec, discard())
	term := leader(t, h, 0).Term
	l.awaitWrites(t, dir)
	before := processesIn(dir)
	must.NoError(t, syscall.Kill(pluginIn(t, dir), syscall.SIGKILL))
	term = leader(t, h, term).Term
	for _, pid := range before {
		if !gone(pid) {
			t.Errorf("process %d has survived the crash", pid)
		}
	}
	l.awaitWrites(t, dir)
	if r := propose(t, h, term, 1, "x"); r.Outcome != consensus.Committed || len(before) == 0 {
		t.Errorf("got %+v after the crash of %v", r, before)
	}
	h.stop()
	must.NoError(t, <-h.ended)
	wantNoneIn(t, dir)
}

// The disk fails outside a proposal, as on a follower, so only the exit code and the log tell of it.
func (l launcher) failedDisk(t *testing.T) {
	_, spec := l.install(t, servePlugin)
	h := launchLogging(t, spec, discard())
	rpc := consensuspb.NewConsensusClient(h.first.proc.conn)
	rpc.OpenGroup(t.Context(), wire.GroupSpecToProto(consensus.GroupSpec{ID: 5, Name: orderStorage, Mode: consensus.OpenBootstrap}))
	wantStorageExit(t, h)
}

func wantStorageExit(t *testing.T, h *launched) {
	t.Helper()
	must.Eventually(t, "the host's failure", func() bool { return h.Health().State == StateFailed })
	if failed, ok := errors.AsType[*FailedError](<-h.ended); !ok || failed.ExitCode != consensus.ExitStorage {
		t.Errorf("got %v, want the exit code of a failed disk", failed)
	}
}

func (l launcher) killedHost(t *testing.T) {
	dir, spec := l.install(t, servePlugin)
	cmd := exec.CommandContext(t.Context(), "/proc/self/exe", "host", dir, spec.Path)
	out, err := cmd.StdoutPipe()
	must.NoError(t, err, cmd.Start())
	line, err := bufio.NewReader(out).ReadString('\n')
	if _, bad := strconv.Atoi(strings.TrimSpace(line)); bad != nil {
		t.Errorf("the host said %q (%v)", line, err)
	}
	must.NoError(t, cmd.Process.Kill())
	cmd.Wait()
	must.Eventually(t, "the end of all processes", func() bool { return len(processesIn(dir)) == 0 })
}

func parentOf(t *testing.T, pid int) (parent int) {
	t.Helper()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	_, rest, _ := strings.Cut(string(status), "PPid:")
	_, scanErr := fmt.Sscan(rest, &parent)
	must.NoError(t, err, scanErr)
	return parent
}

func TestKilledKeeperLeavesNothing(t *testing.T) {
	t.Parallel()
	dir, spec := launcher{shell: "setsid sleep 1000 &\nexec ./plugin"}.install(t, servePlugin)
	h := launch(t, spec)
	term := leader(t, h, 0).Term
	must.NoError(t, syscall.Kill(parentOf(t, h.Health().PID), syscall.SIGKILL))
	leader(t, h, term)
	h.stop()
	must.NoError(t, <-h.ended)
	wantNoneIn(t, dir)
}

func TestLauncherThatLeavesItsPluginIsNamed(t *testing.T) {
	t.Parallel()
	const cause = "its launcher exited and left it in the background"
	dir, spec := launcher{shell: "./plugin &\nuntil rm leave 2>/dev/null; do sleep 0.05; done"}.install(t, servePlugin)
	h := launch(t, patientWithDeaths(spec))
	term := leader(t, h, 0).Term
	writeFile(t, dir+"/leave", "", 0o600)
	term = leader(t, h, term).Term
	if exit := h.Health().LastExit; !strings.Contains(exit, cause) {
		t.Errorf("the last exit is %q", exit)
	}
	must.NoError(t, syscall.Kill(pluginIn(t, dir), syscall.SIGKILL))
	leader(t, h, term)
	if exit := h.Health().LastExit; strings.Contains(exit, cause) {
		t.Errorf("a crash is reported as %q", exit)
	}

	_, spec = launcher{shell: "./plugin &"}.install(t, "echo the host is gone: the parent process changed >&2")
	if _, err := Launch(t.Context(), spec, discard()); err == nil || !strings.Contains(err.Error(), cause) {
		t.Errorf("before the handshake: got %v", err)
	}
}

func TestFailedDiskIsKnownFromAProposalAlone(t *testing.T) {
	t.Parallel()
	_, spec := launcher{shell: "./plugin 2>/dev/null\nexit 0"}.install(t, servePlugin)
	h, term := launch(t, spec), uint64(0)
	must.Eventually(t, "the answer", func() bool { // on a busy machine the exit can overtake it
		term = leader(t, h, term).Term
		return errors.Is(propose(t, h, term, 1, orderStorage).Err, consensus.ErrStorageFailed)
	})
	wantStorageExit(t, h)
}

func TestBuiltInPluginHasNoKeeper(t *testing.T) {
	t.Parallel()
	if parent := parentOf(t, launch(t, specIn(t.TempDir())).Health().PID); parent != os.Getpid() {
		t.Errorf("its parent is %d, not the host", parent)
	}
}

func TestHungPluginBelowALauncherDumpsItsStacks(t *testing.T) {
	t.Parallel()
	_, spec := launcher{shell: "./plugin\nexit $?"}.install(t, servePlugin)
	h := launchLogging(t, spec, discard())
	h.first.proc.killHung(time.Minute)
	if lines := strings.Join(h.first.proc.stderr.last(), "\n"); !strings.Contains(lines, ".go:") {
		t.Errorf("no stacks in %q", lines)
	}
}
