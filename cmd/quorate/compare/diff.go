package compare

import (
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/core/view/phrase"
)

// PrintDiff writes what has changed from one run to a later one, contender by contender. Only
// differences that are clear and large enough to matter count.
func PrintDiff(w io.Writer, before, after *Result) error {
	if before.Workload != after.Workload && before.hasWorkload() && after.hasWorkload() {
		fmt.Fprintf(w, "Warning: the workloads differ, which changes the figures for records.\n  before: %v\n  after:  %v\n", before.Workload, after.Workload)
	}
	if before.Machine.CPU != after.Machine.CPU || before.Machine.Cores != after.Machine.Cores || before.Machine.Disk != after.Machine.Disk {
		fmt.Fprintf(w, "Note: the runs are from different machines (%s, %d cores, %s; %s, %d cores, %s)\n",
			before.Machine.CPU, before.Machine.Cores, before.Machine.Disk, after.Machine.CPU, after.Machine.Cores, after.Machine.Disk)
	}
	if before.Distance != after.Distance {
		fmt.Fprintf(w, "Note: the runs had different networks (%v; %v)\n", before.Distance, after.Distance)
	}
	for _, line := range slices.Concat(before.violations(), before.Warnings) {
		fmt.Fprintln(w, "Before:", line)
	}
	for _, line := range slices.Concat(after.violations(), after.Warnings) {
		fmt.Fprintln(w, "After:", line)
	}
	changes := changesBetween(before, after)
	var rows [][]any
	judged := 0
	for _, c := range changes {
		if c.hasInterval() {
			judged++
		}
		if c.decided() && c.matters(c.Base, c.Value) {
			was := before.limited(c.Measure).value(median(before.values(c.Key, c.old)))
			is := after.limited(c.Measure).value(median(after.values(c.Key, c.new)))
			ratio := fmt.Sprintf("%s times%s, %s", multiple(c.Value), c.interval(), c.direction(c.Ratio))
			rows = append(rows, []any{before.label(c.old), c.Label, was, is, ratio})
		}
	}
	var err error
	switch {
	case len(changes) == 0:
		_, err = fmt.Fprintln(w, "The two runs have no backend with a figure in common.")
	case judged == 0:
		_, err = fmt.Fprintln(w, "Too few rounds for intervals: measure with --rounds 10.")
	case len(rows) == 0:
		_, err = fmt.Fprintf(w, "No difference is clear and large enough to matter, in %s.\n", phrase.Plural(judged, "comparison"))
	default:
		err = output.Titled(w, []string{"backend", "measure", "before", "after", "change"}, rows)
	}
	return err
}

// change is a column's figure in a later run, divided by that in an earlier one.
type change struct {
	Measure
	Ratio
	old, new int // columns
}

// changesBetween compares the columns that have the same label. As in a summary, all intervals hold together.
func changesBetween(before, after *Result) (changes []change) {
	for old := range before.columns(records) {
		for now := range after.columns(records) {
			if before.label(old) != after.label(now) {
				continue
			}
			for _, m := range Measures {
				// A count or a share that is zero in some rounds has no ratio.
				hasRatio := m.Topic != partial || m.Name != ""
				if hasRatio && len(before.logarithms(m.Key, old)) > 0 && len(after.logarithms(m.Key, now)) > 0 {
					changes = append(changes, change{Measure: m, old: old, new: now})
				}
			}
		}
	}
	miss := errorRate / float64(len(changes)*before.looks()*after.looks())
	for i, c := range changes {
		x, y := before.logarithms(c.Key, c.old), after.logarithms(c.Key, c.new)
		changes[i].Ratio = c.unpairedRatio(slices.Sorted(maps.Values(x)), slices.Sorted(maps.Values(y)), miss)
	}
	return changes
}
