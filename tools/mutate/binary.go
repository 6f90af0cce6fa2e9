package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"time"
)

// binary is a compiled test binary that contains all mutants.
type binary struct {
	path      string
	dir       string // the package's directory
	work      string
	memoryMiB int
}

// cost is the time that a run took, or is allowed to take.
type cost struct{ wall, cpu time.Duration }

type outcome struct {
	cost
	passed   bool
	timedOut bool // the wall-clock limit was exceeded
	output   []byte
}

// run starts the binary with one flag and the given environment variables. A failing test
// is an outcome, not an error.
func (b binary) run(ctx context.Context, limit cost, flag string, env ...string) (outcome, error) {
	// A test that is killed leaves its temporary files behind.
	temp, err := os.MkdirTemp(b.work, "")
	if err != nil {
		return outcome{}, err
	}
	defer os.RemoveAll(temp)

	// Go cannot set resource limits for a child alone, but a shell can.
	script := fmt.Sprintf("ulimit -c 0; ulimit -t %d; ", limit.cpu/time.Second)
	if runtime.GOOS == "linux" {
		script += fmt.Sprintf("ulimit -d %d; ", b.memoryMiB<<10)
	}
	limited, cancel := context.WithTimeout(ctx, limit.wall)
	defer cancel()
	var output head
	cmd := exec.CommandContext(limited, "sh", "-ec", script+`exec "$@"`, "sh", b.path, "-test.failfast", flag)
	cmd.Dir, cmd.Stdout, cmd.Stderr = b.dir, &output, &output
	// Property tests must be repeatable, and neither shrink a failure nor save it in the source tree.
	cmd.Env = append(cmd.Environ(), "TMPDIR="+temp, "RAPID_SEED=1", "RAPID_NOFAILFILE=true", "RAPID_SHRINKTIME=0s")
	cmd.Env = append(cmd.Env, env...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = 5 * time.Second

	start := time.Now()
	err = cmd.Run()
	state := cmd.ProcessState
	if state == nil {
		return outcome{}, fmt.Errorf("start the test binary: %w", err)
	}
	return outcome{
		cost:     cost{wall: time.Since(start), cpu: state.UserTime() + state.SystemTime()},
		passed:   state.Success(),
		timedOut: limited.Err() != nil,
		output:   output,
	}, ctx.Err()
}

// head keeps the first mebibyte written to it, because a mutant may log in an endless loop.
type head []byte

func (h *head) Write(p []byte) (int, error) {
	*h = append(*h, p[:min(len(p), 1<<20-len(*h))]...)
	return len(p), nil
}
