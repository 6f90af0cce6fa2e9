// Flakes finds tests whose result depends on how goroutines are scheduled. See docs/testing.md for its use.
//
// Repeating a test on a busy machine rarely delays the one goroutine that matters. Flakes builds the tests
// with a runtime that delays a random fifth of all goroutines, and repeats each test in a process of its own.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"regexp"
	"syscall"
	"time"
)

type options struct {
	run, skip *regexp.Regexp
	count     int
	cpu, wall time.Duration
	parallel  int
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Args[1:], os.Stdout)
	stop()
	if err != nil && !errors.Is(err, flag.ErrHelp) {
		fmt.Fprintln(os.Stderr, "flakes:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string, out io.Writer) error {
	opts := options{run: regexp.MustCompile(""), skip: regexp.MustCompile("^$")}
	flags := flag.NewFlagSet("flakes", flag.ContinueOnError)
	flags.TextVar(opts.run, "run", opts.run, "run only the top-level tests that match this `regexp`")
	flags.TextVar(opts.skip, "skip", opts.skip, "do not run the top-level tests that match this `regexp`")
	flags.IntVar(&opts.count, "count", 50, "repeat a test at most `n` times")
	flags.DurationVar(&opts.cpu, "cpu", 2*time.Second, "CPU time to spend on the repetitions of one test")
	flags.DurationVar(&opts.wall, "wall", 20*time.Second, "elapsed time to spend on the repetitions of one test")
	flags.IntVar(&opts.parallel, "parallel", 12, "run `n` tests at a time; they mostly sleep")
	if err := flags.Parse(args); err != nil {
		return err
	}
	if flags.NArg() == 0 || opts.parallel < 1 {
		return errors.New("usage: flakes [flags] PACKAGE...; -parallel must be at least 1")
	}
	work, err := os.MkdirTemp("", "flakes")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	overlay, err := writeOverlay(ctx, work)
	if err != nil {
		return err
	}
	dirs, err := testedDirectories(ctx, flags.Args())
	if err != nil {
		return err
	}
	h := &hunt{options: opts, out: out, slots: make(chan struct{}, opts.parallel)}
	for _, dir := range dirs {
		b, err := build(ctx, dir, overlay, work)
		if err != nil {
			return errors.Join(err, h.wait())
		}
		h.start(ctx, b)
	}
	return errors.Join(h.wait(), ctx.Err())
}
