package main

import (
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/cmd/quorate/bench"
)

//go:embed Load.java
var javaSource []byte

// javaClient is a running Load.java.
type javaClient struct {
	cmd      *exec.Cmd
	commands io.Writer
	results  *json.Decoder
}

// outcome is what one load measured. Latencies are in milliseconds.
type outcome struct {
	Bytes   int64   `json:"bytes"`
	Seconds float64 `json:"seconds"`
	P50     float64 `json:"p50"`
	P99     float64 `json:"p99"`
	Max     float64 `json:"max"`
	Request float64 `json:"request"` // like Max, but without the time in the producer's buffer
	Paused  float64 `json:"paused"`  // the time that the client spent collecting garbage

	cpu   float64       // seconds that the brokers and their plugins used
	stall time.Duration // the disk's slowest writes; see watchDisk
	steal float64       // the share of the CPUs that the host of a virtual machine took, from 0 to 1
}

// The client's garbage collector stops it for longer than a broker takes to respond, and the pause would
// count as the broker's latency. The young generation therefore holds all that a load allocates, which is
// up to a gigabyte per second.
const (
	maxYoungGeneration = 6 << 30
	oldGeneration      = 512 << 20
)

// youngGeneration returns the size in bytes that this machine can spare.
func youngGeneration() (uint64, error) {
	var info unix.Sysinfo_t
	if err := unix.Sysinfo(&info); err != nil {
		return 0, fmt.Errorf("read the size of memory: %w", err)
	}
	memory := info.Totalram * uint64(info.Unit)
	if text, err := os.ReadFile("/sys/fs/cgroup/memory.max"); err == nil { // a container's limit, or "max"
		if limit, err := strconv.ParseUint(strings.TrimSpace(string(text)), 10, 64); err == nil {
			memory = min(memory, limit)
		}
	}
	return min(maxYoungGeneration, memory/4) &^ (1<<20 - 1), nil
}

func (r *runner) startJava(ctx context.Context) (*javaClient, error) {
	source := filepath.Join(r.scratch, "Load.java")
	if err := os.WriteFile(source, javaSource, 0o644); err != nil {
		return nil, err
	}
	young, err := youngGeneration()
	if err != nil {
		return nil, err
	}
	heap := young + oldGeneration
	cmd := exec.CommandContext(ctx, "java", fmt.Sprint("-Xms", heap), fmt.Sprint("-Xmx", heap), fmt.Sprint("-Xmn", young),
		"-XX:SurvivorRatio=30", "-XX:+UseParallelGC", "-XX:-UseAdaptiveSizePolicy", "-XX:+AlwaysPreTouch",
		"-Dorg.slf4j.simpleLogger.defaultLogLevel=error", "-cp", r.kafka, source)
	cmd.Stderr, cmd.SysProcAttr = r.log, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start the Java client: %w", err)
	}
	return &javaClient{cmd, in, json.NewDecoder(out)}, nil
}

// run executes one command of Load.java against s.
func (j *javaClient) run(ctx context.Context, s *server, verb string, args ...any) (o outcome, err error) {
	defer context.AfterFunc(ctx, func() { _ = j.cmd.Process.Kill() })() // Decode then fails
	before, err := bench.CPUTime(s.pids)
	if err != nil {
		return o, err
	}
	if _, err := fmt.Fprintln(j.commands, append([]any{verb, strings.Join(s.bootstrap, ",")}, args...)...); err != nil {
		return o, err
	}
	if err := j.results.Decode(&o); err != nil {
		return o, fmt.Errorf("the Java client failed to %s; its error is above: %w", verb, err)
	}
	after, err := bench.CPUTime(s.pids)
	o.cpu = (after - before).Seconds()
	return o, err
}

func (j *javaClient) stop() {
	_ = j.cmd.Process.Kill() // it may have ended
	_ = j.cmd.Wait()         // killed
}
