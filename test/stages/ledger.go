package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math"
	"os"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
)

// ledgerFile lets an interrupted run resume, and the next one start with its longest jobs.
const ledgerFile = "bin/passed.tsv"

const ledgerHeader = "# The last pass of each check: job, date, commit, checksum of the files, seconds, CPU seconds.\n"

// A ledger holds the last pass of each job.
type ledger struct {
	path    string
	present code
	passes  map[string]pass
}

type pass struct {
	code
	date                string
	seconds, cpuSeconds int
}

// openLedger forgets the jobs that no longer exist.
func openLedger(path string, jobs []job) (*ledger, error) {
	text, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	known := map[string]bool{}
	for _, j := range jobs {
		known[j.name()] = true
	}
	l := &ledger{path: path, passes: map[string]pass{}}
	for line := range strings.Lines(string(text)) {
		name, rest, _ := strings.Cut(line, "\t")
		if !known[name] {
			continue
		}
		var p pass
		const required = 4 // older ledgers lack the CPU time
		if n, err := fmt.Sscan(rest, &p.date, &p.commit, &p.sum, &p.seconds, &p.cpuSeconds); n < required {
			return nil, fmt.Errorf("%s: remove the line of %s, which is malformed: %w", path, name, err)
		}
		l.passes[name] = p
	}
	return l, nil
}

// current reports whether j has passed on the present code.
func (l *ledger) current(j job) bool {
	p, ok := l.passes[j.name()]
	return ok && p.sum == l.present.sum
}

// order puts the jobs first that are hardest to fit, so that none is left to run by itself at the end.
func (l *ledger) order(jobs []job) {
	seconds := func(j job) int {
		if p, ok := l.passes[j.name()]; ok {
			return p.seconds
		}
		if j.stage.name != "cluster" || !slices.Contains(everyday, j.tier) {
			return math.MaxInt
		}
		return 0 // the gate's many short tests of cluster fill the gaps
	}
	queue := map[string]int{} // the jobs of a lock run in a row, so they must begin early
	for _, j := range jobs {
		if j.lock != "" {
			queue[j.lock]++
		}
	}
	slices.SortStableFunc(jobs, func(a, b job) int {
		return cmp.Or(cmp.Compare(b.load, a.load), cmp.Compare(queue[b.lock], queue[a.lock]), cmp.Compare(seconds(b), seconds(a)))
	})
}

var errEdited = errors.New("files changed during the run")

// recordUnlessEdited ignores r if files have changed since the run began, because it may have tested a mixture.
func (l *ledger) recordUnlessEdited(ctx context.Context, r result) error {
	if r.interrupted || r.job.tier == stress || l.present == (code{}) {
		return nil
	}
	now, err := presentCode(ctx, ".")
	if err != nil {
		return err
	}
	if now.sum != l.present.sum {
		return fmt.Errorf("%s is not recorded, because %w", r.job.name(), errEdited)
	}
	return l.record(r)
}

// record saves a pass at once. A failure cancels the job's earlier pass.
func (l *ledger) record(r result) error {
	switch {
	case r.complete():
		l.passes[r.job.name()] = pass{l.present, time.Now().UTC().Format(time.DateOnly), int(r.took.Seconds()), int(r.cpu.Seconds())}
	case r.failed():
		delete(l.passes, r.job.name())
	}
	text := []byte(ledgerHeader)
	for _, name := range slices.Sorted(maps.Keys(l.passes)) {
		p := l.passes[name]
		text = fmt.Appendf(text, "%s\t%s\t%s\t%s\t%d\t%d\n", name, p.date, p.commit, p.sum, p.seconds, p.cpuSeconds)
	}
	return os.WriteFile(l.path, text, 0o644)
}

// status prints a line for each stage and tier, and returns an error unless all jobs have passed on the present code.
func (l *ledger) status(out io.Writer, jobs []job) error {
	groups, open := map[string][]job{}, 0
	for _, j := range jobs {
		groups[j.group()] = append(groups[j.group()], j)
	}
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "stage\tjobs\tpassed on this code\ton older code\tnever\toldest pass")
	for _, group := range slices.Sorted(maps.Keys(groups)) {
		var current, older, never int
		var oldest pass
		for _, j := range groups[group] {
			p, ok := l.passes[j.name()]
			switch {
			case !ok:
				never++
				continue
			case l.current(j):
				current++
			default:
				older++
			}
			if oldest.date == "" || p.date < oldest.date {
				oldest = p
			}
		}
		open += older + never
		fmt.Fprintf(table, "%s\t%d\t%d\t%d\t%d\t%s %s\n", group, len(groups[group]), current, older, never, oldest.date, oldest.commit)
	}
	if err := table.Flush(); err != nil || open == 0 {
		return err
	}
	return fmt.Errorf("%d of %d jobs have not passed on the present code; make test-all runs them", open, len(jobs))
}
