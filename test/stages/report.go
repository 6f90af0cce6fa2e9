package main

import (
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
)

// shownBytes is how much of a failed job's output is printed, from each end.
const shownBytes = 16 << 10

// A report prints a line for each job, and a summary.
type report struct {
	out     io.Writer
	began   time.Time
	planned int
	results []result
}

func newReport(out io.Writer, planned int) *report {
	return &report{out: out, began: time.Now(), planned: planned}
}

func (p *report) add(r result) {
	if r.interrupted {
		return
	}
	p.results = append(p.results, r)
	verdict := "ok  "
	if r.err != nil {
		verdict = "FAIL"
	}
	fmt.Fprintf(p.out, "%s %3d/%d %5.0f s  %s\n", verdict, len(p.results), p.planned, r.took.Seconds(), r.job.name())
	if r.err != nil {
		fmt.Fprintf(p.out, "%s\n%v\n\n", excerpt(r.log), r.err)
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
	var failed, untested []string
	took, cpu, outcomes := map[string]time.Duration{}, map[string]time.Duration{}, map[string]int{}
	for _, r := range p.results {
		took[r.job.group()] += r.took
		cpu[r.job.group()] += r.cpu
		for action, n := range r.outcomes {
			outcomes[action] += n
		}
		untested = append(untested, r.untested...)
		if r.err != nil {
			failed = append(failed, fmt.Sprintf("%s (%s)", r.job.name(), r.log))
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
	slices.Sort(untested)
	if len(untested) > 0 {
		fmt.Fprintf(p.out, "\nnot tested:\n  %s\n", strings.Join(slices.Compact(untested), "\n  "))
	}
	fmt.Fprintf(p.out, "\n%d passed, %d failed, %d skipped in %v\n", outcomes["pass"], outcomes["fail"], outcomes["skip"], time.Since(p.began).Round(time.Second))
	switch {
	case len(failed) > 0:
		return fmt.Errorf("FAILED:\n  %s", strings.Join(failed, "\n  "))
	case len(p.results) < p.planned:
		return fmt.Errorf("interrupted after %d of %d jobs", len(p.results), p.planned)
	}
	return nil
}
