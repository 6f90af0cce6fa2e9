// Command stages runs the tests of this repository. docs/testing.md is its manual.
//
// Each test declares its tier in a comment, and each folder of test is a stage. The command reads the declarations,
// makes jobs of them, and runs several jobs at once, because most tests of real nodes wait more than they compute.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"regexp"
	"slices"
	"syscall"
	"time"
)

const usage = `usage: test/run.sh [FLAG...] WHAT...

WHAT is a tier (quick, gate, long, dist, stress), a stage (cluster), both (cluster:long), or all.
Only the word stress selects searches.

`

type options struct {
	resume, status, list bool
	omitted              string
	only                 *regexp.Regexp
	jobs                 int
	seed                 uint64
	duration             time.Duration
}

func main() {
	opts := options{only: regexp.MustCompile("")}
	flag.BoolVar(&opts.resume, "resume", false, "skip the jobs that have passed on the present code, according to "+ledgerFile)
	flag.BoolVar(&opts.status, "status", false, "show which stages have passed on the present code, and fail unless all have")
	flag.BoolVar(&opts.list, "list", false, "print the jobs instead of running them")
	flag.StringVar(&opts.omitted, "omitted", "", "print a pattern of the unit tests that this `variant` leaves out")
	flag.TextVar(opts.only, "only", opts.only, "select only the jobs whose names match this `regexp`")
	flag.IntVar(&opts.jobs, "jobs", defaultRoom(), "how many light jobs run at once; a heavy one counts twice")
	flag.Uint64Var(&opts.seed, "seed", 0, "the first seed of the tier stress; 0 picks a random one")
	flag.DurationVar(&opts.duration, "for", 0, "repeat the jobs with new seeds for this `time`, such as 90m, instead of running each once")
	flag.Usage = func() {
		fmt.Fprint(os.Stderr, usage)
		flag.PrintDefaults()
	}
	flag.Parse()
	opts.seed = cmp.Or(opts.seed, randomSeed())
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	err := run(ctx, opts, flag.Args(), os.Stdout)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(ctx context.Context, opts options, what []string, out io.Writer) error {
	tests, err := readTests(os.DirFS("."))
	if err != nil {
		return err
	}
	if opts.omitted != "" {
		pattern, err := omitted(tests, opts.omitted)
		fmt.Fprintln(out, pattern)
		return err
	}
	all, err := plan(tests, stages)
	if err != nil {
		return err
	}
	jobs, err := choose(all, what, opts.only)
	if err != nil {
		return err
	}
	passes, err := openLedger(ledgerFile, all)
	if err != nil {
		return err
	}
	if passes.present, err = presentCode(ctx, "."); err != nil && (opts.resume || opts.status) {
		return err // other runs work without git, and then record nothing
	}
	jobs = withoutUnchanged(ctx, jobs, lastRelease, out)
	if opts.status {
		return passes.status(out, jobs)
	}
	if opts.resume {
		selected := len(jobs)
		jobs = slices.DeleteFunc(jobs, passes.current)
		fmt.Fprintf(out, "%d of %d jobs have passed on the present code\n", selected-len(jobs), selected)
	}
	passes.order(jobs)
	if opts.list || len(jobs) == 0 {
		for _, j := range jobs {
			fmt.Fprintln(out, j.name())
		}
		return nil
	}
	return execute(ctx, opts, jobs, passes, out)
}

func execute(ctx context.Context, opts options, jobs []job, passes *ledger, out io.Writer) error {
	report := newReport(out, len(jobs))
	w, err := prepare(ctx, jobs, out)
	if err != nil {
		return err
	}
	if opts.duration > 0 {
		report.planned = 0
		search(ctx, opts, jobs, w.run, report)
		return errors.Join(w.close(), report.finish(), context.Cause(ctx))
	}
	schedule(ctx, seeded(jobs, opts.seed), opts.jobs, w.run, func(r result) {
		report.add(r)
		if recordErr := passes.recordUnlessEdited(ctx, r); opts.resume || !errors.Is(recordErr, errEdited) {
			err = errors.Join(err, recordErr)
		}
	})
	return errors.Join(err, w.close(), report.finish())
}
