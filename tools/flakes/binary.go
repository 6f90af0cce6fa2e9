package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// binary is the compiled tests of a package.
type binary struct {
	path, dir string
	tests     []string
}

// outputLines runs a program in dir and returns the lines of its output.
func outputLines(ctx context.Context, dir, program string, args ...string) ([]string, error) {
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s: %w\n%s", cmd, err, &stderr)
	}
	return strings.FieldsFunc(string(out), func(r rune) bool { return r == '\n' }), nil
}

func testedDirectories(ctx context.Context, patterns []string) ([]string, error) {
	return outputLines(ctx, "", "go", append([]string{"list", "-f", "{{if or .TestGoFiles .XTestGoFiles}}{{.Dir}}{{end}}"}, patterns...)...)
}

func build(ctx context.Context, dir, overlay, work string) (binary, error) {
	own, err := os.MkdirTemp(work, "")
	if err != nil {
		return binary{}, err
	}
	b := binary{path: filepath.Join(own, "test"), dir: dir}
	if _, err := outputLines(ctx, dir, "go", "test", "-c", "-vet=off", "-ldflags=-w", "-overlay", overlay, "-o", b.path); err != nil {
		return binary{}, err
	}
	b.tests, err = outputLines(ctx, dir, b.path, "-test.list", "^Test")
	return b, err
}

// cost is the time that a run took.
type cost struct{ wall, cpu time.Duration }

// repeat runs a test until it fails, at most n times. The error includes the test's output.
func (b binary) repeat(ctx context.Context, test string, n int, timeout time.Duration) (cost, error) {
	cmd := exec.CommandContext(ctx, b.path, "-test.run=^"+test+"$", "-test.count="+strconv.Itoa(n), "-test.failfast", "-test.timeout="+timeout.String())
	// A delayed goroutine holds its processor, so the others need spare ones.
	cmd.Dir, cmd.Env = b.dir, append(cmd.Environ(), "GOMAXPROCS=16", "RAPID_NOFAILFILE=true")
	cmd.WaitDelay = 5 * time.Second
	begun := time.Now()
	out, err := cmd.CombinedOutput()
	if err != nil {
		return cost{}, errors.Join(err, errors.New(string(out)))
	}
	return cost{time.Since(begun), cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()}, nil
}
