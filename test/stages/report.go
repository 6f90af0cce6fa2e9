package main

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/quorate/quorate/test/sim/tally"
)

// shownBytes is how much of a failed job's output is printed, from each end.
const shownBytes = 16 << 10

// A report prints a line for each job, and a summary.
type report struct {
	out     io.Writer
	began   time.Time
	planned int // 0 in a search
	results []result
	seeds   tally.Tally // also of the jobs that were interrupted
}

func newReport(out io.Writer, planned int) *report {
	return &report{out: out, began: time.Now(), planned: planned}
}

func (p *report) add(r result) {
	p.seeds = append(p.seeds, r.seeds...)
	if r.interrupted && !r.failed() {
		fmt.Fprintf(p.out, "ended after %.0f s, without a failure so far: %s\n", r.took.Seconds(), r.job.name())
		return
	}
	if len(p.results) == 0 {
		fmt.Fprintln(p.out, "         job   wall compile    CPU  (seconds)")
	}
	p.results = append(p.results, r)
	verdict, progress := "ok", fmt.Sprint(len(p.results))
	if r.failed() {
		verdict = "FAIL"
	}
	if p.planned > 0 {
		progress += fmt.Sprint("/", p.planned)
	}
	fmt.Fprintf(p.out, "%-4s %7s %6.0f %7.0f %6.0f  %s\n", verdict, progress, r.took.Seconds(), r.compiling.Seconds(), r.cpu.Seconds(), r.job.name())
	if r.failed() {
		fmt.Fprintf(p.out, "%s\n%v\nto repeat it: %s\n\n", excerpt(r.log), r.err, r.job.repeat())
	}
}

func excerpt(file string) string {
	text, err := os.ReadFile(file)
	switch {
	case err != nil:
		return err.Error()
	case len(text) > 2*shownBytes:
		return fmt.Sprintf("%s\n[%s has the rest]\n%s", text[:shownBytes], file, text[len(text)-shownBytes:])
	}
	return string(text)
}

// finish returns an error unless every job has passed.
func (p *report) finish() error {
	var failed, untested, slow []string
	took, cpu, outcomes := map[string]time.Duration{}, map[string]time.Duration{}, map[string]int{}
	for _, r := range p.results {
		took[r.job.group()] += r.took
		cpu[r.job.group()] += r.cpu
		for action, n := range r.outcomes {
			outcomes[action] += n
		}
		untested = append(untested, r.untested...)
		slow = append(slow, r.slow...)
		if r.failed() {
			failed = append(failed, fmt.Sprintf("%s (%s)\n    to repeat it: %s", r.job.name(), r.log, r.job.repeat()))
		}
	}
	table := tabwriter.NewWriter(p.out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "\nstage\tseconds\tCPU seconds")
	for _, group := range slices.Sorted(maps.Keys(took)) {
		fmt.Fprintf(table, "%s\t%.0f\t%.0f\n", group, took[group].Seconds(), cpu[group].Seconds())
	}
	if err := table.Flush(); err != nil {
		return err
	}
	if err := p.printSeeds(); err != nil {
		return err
	}
	if len(slow) > 0 {
		slices.Sort(slow)
		fmt.Fprintf(p.out, "\nslow unit tests, left to the gate: %s\n", strings.Join(slices.Compact(slow), " "))
	}
	slices.Sort(untested)
	if len(untested) > 0 {
		fmt.Fprintf(p.out, "\nnot tested:\n  %s\n", strings.Join(slices.Compact(untested), "\n  "))
	}
	fmt.Fprintf(p.out, "\n%d passed, %d failed, %d skipped in %v\n", outcomes["pass"], outcomes["fail"], outcomes["skip"], time.Since(p.began).Round(time.Second))
	switch {
	case len(failed) > 0:
		return fmt.Errorf("FAILED:\n  %s", strings.Join(failed, "\n  "))
	case len(p.results) == 0 && p.planned == 0 && len(p.seeds) == 0:
		return errors.New("no job has run to its end; search for a longer time")
	case len(p.results) < p.planned:
		return fmt.Errorf("interrupted after %d of %d jobs", len(p.results), p.planned)
	}
	return nil
}

// printSeeds prints how often the simulation has failed in a search, and what it has not reached.
func (p *report) printSeeds() error {
	if len(p.seeds) == 0 {
		return nil
	}
	if err := p.seeds.PrintRates(p.out); err != nil {
		return err
	}
	return p.seeds.PrintUnreached(p.out, os.DirFS("."))
}
