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
	"strings"
	"syscall"
	"time"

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

	cpu   float64       // seconds that the brokers and their plugins used
	stall time.Duration // the disk's slowest writes; see watchDisk
}

func (r *runner) startJava(ctx context.Context) (*javaClient, error) {
	source := filepath.Join(r.scratch, "Load.java")
	if err := os.WriteFile(source, javaSource, 0o644); err != nil {
		return nil, err
	}
	cmd := exec.CommandContext(ctx, "java", "-Xms512m", "-Xmx512m", "-XX:+UseParallelGC", "-XX:+AlwaysPreTouch",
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
