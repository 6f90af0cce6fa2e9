package compare

import (
	"fmt"
	"io"
	"slices"

	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/core/humanize"
)

// PrintDiff writes what has changed from one run to a later one, contender by contender. It lists the changes
// that are large enough to matter: first the clear ones, and then those that are not certain.
func PrintDiff(w io.Writer, before, after *Result) error {
	if before.Workload.String() != after.Workload.String() && before.hasWorkload() && after.hasWorkload() {
		fmt.Fprintf(w, "Warning: the workloads differ, which changes the figures for records.\n  before: %v\n  after:  %v\n", before.Workload, after.Workload)
	}
	if before.Machine.CPU != after.Machine.CPU || before.Machine.Cores != after.Machine.Cores || before.Machine.Disk != after.Machine.Disk {
		fmt.Fprintf(w, "Note: the runs are from different machines (%s, %d cores, %s; %s, %d cores, %s)\n",
			before.Machine.CPU, before.Machine.Cores, before.Machine.Disk, after.Machine.CPU, after.Machine.Cores, after.Machine.Disk)
	}
	if before.Cluster.String() != after.Cluster.String() {
		fmt.Fprintf(w, "Note: the runs are from different clusters (%v; %v)\n", before.Cluster, after.Cluster)
	}
	if before.Distance != after.Distance {
		fmt.Fprintf(w, "Note: the runs had different networks (%v; %v)\n", before.Distance, after.Distance)
	}
	for _, line := range slices.Concat(before.violations(), before.allWarnings()) {
		fmt.Fprintln(w, "Before:", line)
	}
	for _, line := range slices.Concat(after.violations(), after.allWarnings()) {
		fmt.Fprintln(w, "After:", line)
	}
	changes := changesBetween(before, after)
	var certain, uncertain [][]any
	judged := 0
	for _, c := range changes {
		if c.judged {
			judged++
		}
		row := []any{c.backend, c.measure, c.was, c.is, c.text}
		if c.large && c.clear {
			certain = append(certain, row)
		} else if c.large {
			uncertain = append(uncertain, row)
		}
	}
	header := []string{"backend", "measure", "before", "after", "change"}
	var err error
	switch {
	case len(changes) == 0:
		_, err = fmt.Fprintln(w, "The two runs have no backend with a figure in common.")
	case len(certain) > 0:
		err = output.Titled(w, header, certain)
	case judged == 0:
		_, err = fmt.Fprintln(w, "Too few rounds for intervals: measure with --rounds 10.")
	case len(uncertain) == 0:
		_, err = fmt.Fprintf(w, "No difference is clear and large enough to matter, in %s.\n", humanize.Plural(judged, "comparison"))
	}
	if err != nil || len(uncertain) == 0 {
		return err
	}
	if len(certain) > 0 {
		fmt.Fprintln(w)
	}
	fmt.Fprintln(w, "Not certain, but large enough to matter:")
	return output.Titled(w, header, uncertain)
}
