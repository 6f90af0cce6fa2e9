// Package tally counts what a search of the simulation has covered: the seeds and failures of each series, and the
// warnings that the brokers logged.
//
// A search appends a line to a file after each batch of seeds. The counts therefore survive its interruption, and
// several searches can share a file.
package tally

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"slices"
	"text/tabwriter"
	"time"
)

// Variable is the environment variable that names the file to which the tests of package sim append.
const Variable = "SIM_TALLY"

// A Batch is the outcome of some seeds of one series.
type Batch struct {
	Series string
	Seeds  int // those that failed included
	Failed []int
	CPU    time.Duration
	Logged []string // the messages of warnings and errors
}

// A Tally is the batches of a search.
type Tally []Batch

// Append adds a batch to a file. It writes once, so concurrent calls do not mix their lines.
func Append(file string, b Batch) error {
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	err = json.NewEncoder(f).Encode(b)
	return errors.Join(err, f.Close())
}

// Read returns the batches in a file. A missing file has none.
func Read(file string) (all Tally, err error) {
	f, err := os.Open(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	for decoder := json.NewDecoder(f); decoder.More(); {
		var b Batch
		if err := decoder.Decode(&b); err != nil {
			return nil, fmt.Errorf("read %s: %w", file, err)
		}
		all = append(all, b)
	}
	return all, nil
}

// SomePassed reports whether any seed has passed.
func (t Tally) SomePassed() bool {
	return slices.ContainsFunc(t, func(b Batch) bool { return b.Seeds > len(b.Failed) })
}

// PrintRates writes a table with a row for each series.
func (t Tally) PrintRates(w io.Writer) error {
	sums := map[string]Batch{}
	for _, b := range t {
		sum := sums[b.Series]
		sum.Seeds += b.Seeds
		sum.CPU += b.CPU
		sum.Failed = append(sum.Failed, b.Failed...)
		sums[b.Series] = sum
	}
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "\nseries\tseeds\tCPU seconds\tfailures")
	for _, series := range slices.Sorted(maps.Keys(sums)) {
		sum := sums[series]
		fmt.Fprintf(table, "%s\t%d\t%.0f\t%d", series, sum.Seeds, sum.CPU.Seconds(), len(sum.Failed))
		if len(sum.Failed) > 0 {
			slices.Sort(sum.Failed)
			fmt.Fprintf(table, ", with the seeds %v", sum.Failed)
		}
		fmt.Fprintln(table)
	}
	return table.Flush()
}
