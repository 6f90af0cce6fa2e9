// Mutate changes one operator of a package at a time and reports the changes (mutants)
// that the package's own tests do not notice. See docs/testing.md for its use.
//
// It exists because gremlins is unusable on a small machine: it compiles and runs the
// whole test suite for each mutant, skips the conditions of case clauses, and counts
// mutants that do not compile as caught.
//
// Mutate compiles once per package. A build overlay replaces each operator with a switch
// (see package switches), and an environment variable selects the active mutant. A first
// pass runs each top-level test alone and records which mutants would have changed a
// value. Each mutant then runs only those tests, until one fails.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"time"
)

type options struct {
	score     float64
	skip      *regexp.Regexp
	sample    int
	seed      int
	resume    bool
	results   string
	memoryMiB int
	patience  time.Duration
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Args[1:], os.Stdout)
	stop()
	if err != nil && !errors.Is(err, flag.ErrHelp) {
		fmt.Fprintln(os.Stderr, "mutate:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string, out io.Writer) error {
	var opts options
	flags := flag.NewFlagSet("mutate", flag.ContinueOnError)
	flags.Float64Var(&opts.score, "score", 90, "fail if the tests catch less than this `percentage` of a package's mutants")
	flags.Func("skip", "do not run the top-level tests that match this `regexp`", func(s string) (err error) {
		opts.skip, err = regexp.Compile(s)
		return err
	})
	flags.IntVar(&opts.sample, "sample", 0, "try a random sample of `n` mutants per package (0: all)")
	flags.IntVar(&opts.seed, "seed", 1, "seed of the sample")
	flags.BoolVar(&opts.resume, "resume", false, "trust earlier catches if the function is unchanged and the test still exists")
	flags.StringVar(&opts.results, "results", "bin/mutate", "`directory` that keeps the catches between runs")
	flags.IntVar(&opts.memoryMiB, "memory", 2048, "memory limit of a test, in `MiB` (Linux only)")
	flags.DurationVar(&opts.patience, "patience", 5*time.Second, "a test hangs if it takes this much longer than five times its usual duration")
	if err := flags.Parse(args); err != nil {
		return err
	}
	if flags.NArg() == 0 {
		return errors.New("no package given; usage: mutate [flags] DIRECTORY[:FILE,...] [more directories]")
	}
	var errs []error
	for _, target := range flags.Args() {
		if err := mutatePackage(ctx, target, opts, out); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", target, err))
		}
		if ctx.Err() != nil {
			break
		}
	}
	return errors.Join(errs...)
}

func mutatePackage(ctx context.Context, target string, opts options, out io.Writer) error {
	dir, files, _ := strings.Cut(target, ":")
	pkg, err := load(ctx, dir)
	if err != nil {
		return err
	}
	all, sources := instrument(pkg)
	selected, err := inFiles(all, pkg, files)
	if err != nil {
		return err
	}
	selected = sample(selected, opts.sample, opts.seed)
	fmt.Fprintf(out, "== %s: trying %d of %d mutants\n", target, len(selected), len(all))
	if len(selected) == 0 {
		return nil
	}
	rep, err := newReport(out, pkg.Dir, all)
	if err != nil {
		return err
	}
	catches, err := openCatches(filepath.Join(opts.results, pkg.ImportPath+".json"))
	if err != nil {
		return err
	}
	work, err := os.MkdirTemp("", "mutate")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	path, err := build(ctx, pkg, sources, len(all), work)
	if err != nil {
		return err
	}
	tests, err := profile(ctx, binary{path: path, dir: pkg.Dir, work: work, memoryMiB: opts.memoryMiB}, opts, out)
	if err != nil {
		return err
	}
	for _, m := range selected {
		killer := catches.killer(m)
		if !opts.resume || !tests.has(killer) {
			if killer, err = tests.findKiller(ctx, m, killer); err != nil {
				return err
			}
			if err := catches.record(m, killer); err != nil {
				return err
			}
		}
		rep.add(m, killer, len(tests.affected[m.id]))
	}
	return rep.finish(target, opts.score)
}
