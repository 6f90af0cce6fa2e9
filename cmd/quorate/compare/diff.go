package compare

import (
	"fmt"
	"io"

	"github.com/quorate/quorate/cmd/internal/output"
)

// PrintDiff writes what has changed from one run to a later one, contender by contender. Only
// differences beyond the noise of both runs count.
func PrintDiff(w io.Writer, before, after *Result) error {
	if before.Machine.CPU != after.Machine.CPU || before.Machine.Cores != after.Machine.Cores || before.Machine.Disk != after.Machine.Disk {
		fmt.Fprintf(w, "Note: the runs are from different machines (%s, %d cores, %s; %s, %d cores, %s)\n",
			before.Machine.CPU, before.Machine.Cores, before.Machine.Disk, after.Machine.CPU, after.Machine.Cores, after.Machine.Disk)
	}
	if before.Distance != after.Distance {
		fmt.Fprintf(w, "Note: the runs had different networks (%v; %v)\n", before.Distance, after.Distance)
	}
	for _, line := range before.violations() {
		fmt.Fprintln(w, "Before:", line)
	}
	for _, line := range after.violations() {
		fmt.Fprintln(w, "After:", line)
	}
	type change struct {
		measure  Measure
		old, new int // columns
		noise    float64
	}
	var changes []change
	var p []float64
	best := 1.0
	for old := range before.columns(records) {
		for now := range after.columns(records) {
			if before.label(old) != after.label(now) {
				continue
			}
			for _, m := range Measures {
				x, y := before.values(m.Key, old, both), after.values(m.Key, now, both)
				if !m.comparable(len(x), len(y)) {
					continue
				}
				noise := max(before.noise(m), after.noise(m))
				changes = append(changes, change{measure: m, old: old, new: now, noise: noise})
				p = append(p, differ(x, y))
				best = min(best, smallestP(len(x), len(y)))
			}
		}
	}
	if len(changes) == 0 {
		_, err := fmt.Fprintln(w, "The two runs have no backend in common.")
		return err
	}
	if best*float64(len(changes)) > significant {
		_, err := fmt.Fprintln(w, tooFewRounds)
		return err
	}
	var rows [][]any
	for i, corrected := range holm(p) {
		c := changes[i]
		x, y := median(before.values(c.measure.Key, c.old, both)), median(after.values(c.measure.Key, c.new, both))
		if corrected > significant || !c.measure.apart(x, y, c.noise) {
			continue
		}
		word, hollow := "worse", before.hollow(c.measure.Key, c.old)
		if (y > x) == c.measure.Higher {
			word, hollow = "better", after.hollow(c.measure.Key, c.new)
		}
		if hollow {
			continue
		}
		if c.measure.least == 0 {
			word = fmt.Sprintf("%+.0f %%, %s", 100*(y/x-1), word)
		}
		rows = append(rows, []any{before.label(c.old), c.measure.Label, before.limited(c.measure).value(x), after.limited(c.measure).value(y), word})
	}
	if len(rows) == 0 {
		_, err := fmt.Fprintf(w, "No difference larger than the noise, in %d comparisons.\n", len(changes))
		return err
	}
	return output.Titled(w, []string{"backend", "measure", "before", "after", "change"}, rows)
}

// noise returns the ratio between two halves of the same thing, but no less than negligible. They are the two turns of
// the first contender. Its second turn measures records on in-sync replicas, so there they are the even and the odd rounds.
func (r *Result) noise(m Measure) float64 {
	column, a, b := 0, first, second
	if m.Topic == records {
		column, a, b = len(r.Contenders), even, odd
	}
	return max(negligible, ratio(median(r.values(m.Key, column, a)), median(r.values(m.Key, column, b))))
}
