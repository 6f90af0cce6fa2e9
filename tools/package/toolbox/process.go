package main

import (
	"context"
	"fmt"
	"math"
	"os"
	"os/exec"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"time"
)

const (
	forever    = time.Duration(math.MaxInt64)
	retryPause = 50 * time.Millisecond
)

// retry repeats step while it fails with a transient error. If ctx ends first, it returns the last such error.
func retry(ctx context.Context, step func() error, transient func(error) bool) error {
	var last error
	for {
		err := step()
		if err != nil && ctx.Err() != nil && last != nil {
			return last
		}
		if err == nil || !transient(err) {
			return err
		}
		select {
		case <-time.After(retryPause):
			last = err
		case <-ctx.Done():
			return err
		}
	}
}

// seconds parses a duration such as 0.1, 5s or 2m.
func seconds(text string) (time.Duration, error) {
	if text == "infinity" {
		return forever, nil
	}
	for _, unit := range []string{"", "s"} {
		if d, err := time.ParseDuration(text + unit); err == nil && d >= 0 {
			return d, nil
		}
	}
	return 0, fmt.Errorf("%q is not a number of seconds", text)
}

func sleep(c call) error {
	o := c.options("SECONDS")
	if err := o.parse(1, 1); err != nil {
		return err
	}
	d, err := seconds(o.Arg(0))
	if err != nil {
		return o.unsupported("%v", err)
	}
	<-time.After(d)
	return nil
}

// tail has only the form with which scripts keep a container running.
func tail(c call) error {
	o := c.options("-f " + os.DevNull)
	follow := o.BoolP("follow", "f", false, "")
	if err := o.parse(1, 1); err != nil {
		return err
	}
	if !*follow || o.Arg(0) != os.DevNull {
		return o.unsupported("it reads no files")
	}
	<-time.After(forever)
	return nil
}

func timeout(c call) error {
	o := c.options("SECONDS COMMAND [ARGUMENT...]")
	o.SetInterspersed(false)
	if err := o.parse(2, unlimited); err != nil {
		return err
	}
	limit, err := seconds(o.Arg(0))
	if err != nil {
		return o.unsupported("%v", err)
	}
	if limit == 0 {
		limit = forever
	}
	limited, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	ctx, stop := signal.NotifyContext(limited, syscall.SIGTERM)
	defer stop()
	cmd := exec.CommandContext(ctx, o.Arg(1), o.Args()[2:]...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = c.stdin, c.stdout, c.stderr
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	switch err := cmd.Run(); {
	case limited.Err() != nil:
		return exitError{code: 124}
	case cmd.ProcessState == nil:
		return exitError{127, err}
	default:
		return exitError{code: exitCode(cmd.ProcessState)}
	}
}

func env(c call) error {
	o := c.options("[NAME=VALUE...] [COMMAND [ARGUMENT...]]")
	o.SetInterspersed(false)
	if err := o.parse(0, unlimited); err != nil {
		return err
	}
	for i, arg := range o.Args() {
		name, value, ok := strings.Cut(arg, "=")
		if !ok {
			return become(o.Args()[i:])
		}
		if err := os.Setenv(name, value); err != nil {
			return err
		}
	}
	return c.println(strings.Join(os.Environ(), "\n"))
}

func seq(c call) error {
	o := c.options("[FIRST] LAST")
	if err := o.parse(1, 2); err != nil {
		return err
	}
	bounds := []int{1}
	for _, arg := range o.Args() {
		n, err := strconv.ParseInt(arg, 10, 32)
		if err != nil {
			return o.unsupported("%q is not a whole number", arg)
		}
		bounds = append(bounds, int(n))
	}
	for i := bounds[len(bounds)-2]; i <= bounds[len(bounds)-1]; i++ {
		if err := c.println(i); err != nil {
			return err
		}
	}
	return nil
}
