package main

import (
	"bufio"
	"context"
	_ "embed"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
)

//go:embed testdata/FullSpeed.java
var fullSpeedSource []byte

// javaDefaults compares Quorate with Kafka under Java's producer and consumer with their default settings. Their batches
// have 16 KB, so a server gets many more requests than from the other loads.
func javaDefaults(ctx context.Context, r *runner) ([]row, error) {
	if r.kafka == "" {
		fmt.Fprintln(r.log, "skipped: the Java client needs -kafka, which make bench sets")
		return nil, nil
	}
	client, err := r.startJava()
	if err != nil {
		return nil, fmt.Errorf("start the Java client: %w", err)
	}
	defer client.stop()
	l := fullSpeed
	l.name, l.run = "Java client with its defaults, full speed", client.fullSpeed
	l.figures = []figure{throughput(target{atLeast: 1}), {"CPU per GB", "%.2f s", outcome.cpuPerGigabyte, target{atMost: 0.5}}}
	// Four JVMs compile on the same cores, so the usual warm-up is too short.
	c := &contest{runner: r, nodes: 3, warmup: []scenario{l}, moreWarmup: 2 * r.kafkaWarmup}
	return c.hold(ctx, l)
}

// javaClient is a process of FullSpeed.java. It serves all turns, so that Kafka's warm-up also compiles the client.
type javaClient struct {
	cmd *exec.Cmd
	in  io.Writer
	out *bufio.Scanner
}

func (r *runner) startJava() (*javaClient, error) {
	source := filepath.Join(r.scratch, "FullSpeed.java")
	if err := os.WriteFile(source, fullSpeedSource, 0o644); err != nil {
		return nil, err
	}
	cmd := exec.Command("java", "-Xms512m", "-Xmx512m", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", r.kafka, source)
	cmd.Stderr, cmd.SysProcAttr = r.log, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	return &javaClient{cmd, in, bufio.NewScanner(out)}, cmd.Start()
}

func (j *javaClient) kill() { _ = j.cmd.Process.Kill() } // it may have ended

func (j *javaClient) stop() {
	j.kill()
	_ = j.cmd.Wait() // killed
}

func (j *javaClient) fullSpeed(ctx context.Context, t topic) (o outcome, err error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	defer context.AfterFunc(ctx, j.kill)()
	o.cpu, err = t.cpuOf(func() error {
		fmt.Fprintln(j.in, strings.Join(t.bootstrap, ","), t.name, recordBytes, turnTime.Milliseconds())
		for j.out.Scan() { // the client's log may come between the results
			if _, err := fmt.Sscanf(j.out.Text(), "consumed %d in %d", &o.Records, &o.Took); err == nil {
				return nil
			}
		}
		return fmt.Errorf("the Java client failed, or gave no result within %v; see its output above", patience)
	})
	return o, err
}
