package compare

import (
	"fmt"
	"slices"
	"time"

	"github.com/spf13/pflag"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/lab/workload"
	"github.com/quorate/quorate/core/parse"
	"github.com/quorate/quorate/core/view/phrase"
)

// Workload is the load under which the throughput, latency and cost of topics are measured. Its values are random.
type Workload struct {
	RecordBytes int `json:"record_bytes"`
	Rate        int `json:"rate"` // records per second while the latency is measured
	Partitions  int `json:"partitions"`
}

var defaultWorkload = Workload{RecordBytes: workload.RecordBytes, Rate: 1000, Partitions: 12}

const (
	// A value begins with a time stamp, and must fit into a batch of 1 MB.
	minRecordBytes, maxRecordBytes = 16, 950 << 10
	// The latency is measured for a second, which must hold enough records for a median.
	minRate, maxRate = 10, 1_000_000
	// maxPaced, in bytes per second, limits the backlog that a cluster may have to work off.
	maxPaced      = 1 << 30
	maxPartitions = 1000
	// behindAfter is the time for a second's records beyond which a cluster has not kept up with the rate.
	behindAfter = 1500 * time.Millisecond
)

func (w *Workload) register(f *pflag.FlagSet) {
	f.Var((*cli.ByteSize)(&w.RecordBytes), "record-size", "size of a record's value")
	f.IntVar(&w.Rate, "rate", w.Rate, "records per second while the latency is measured")
	f.IntVarP(&w.Partitions, "partitions", "p", w.Partitions, "partitions of the topic on which throughput and latency are measured")
}

func (w Workload) check() error {
	size := parse.FormatSize(int64(w.RecordBytes))
	switch {
	case w.RecordBytes < minRecordBytes || w.RecordBytes > maxRecordBytes:
		return cli.Usagef("--record-size is %s; use a size from %d to %s", size, minRecordBytes, parse.FormatSize(maxRecordBytes))
	case w.Rate < minRate || w.Rate > maxRate:
		return cli.Usagef("--rate is %d; use %d to %d records per second (the throughput is always measured at full speed)", w.Rate, minRate, maxRate)
	case w.Rate > maxPaced/w.RecordBytes:
		return cli.Usagef("--rate %d with --record-size %s is more than %s per second; lower one of them", w.Rate, size, phrase.Bytes(maxPaced))
	case w.Partitions < 1 || w.Partitions > maxPartitions:
		return cli.Usagef("--partitions is %d; use 1 to %d", w.Partitions, maxPartitions)
	}
	return nil
}

// flags returns the flags that choose the workload, without those that have their defaults.
func (w Workload) flags() (out []string) {
	if w.RecordBytes != defaultWorkload.RecordBytes {
		out = append(out, "--record-size "+parse.FormatSize(int64(w.RecordBytes)))
	}
	if w.Rate != defaultWorkload.Rate {
		out = append(out, fmt.Sprint("--rate ", w.Rate))
	}
	if w.Partitions != defaultWorkload.Partitions {
		out = append(out, fmt.Sprint("--partitions ", w.Partitions))
	}
	return out
}

// String describes the workload. The zero value stands for the fixed load of earlier versions.
func (w Workload) String() string {
	values := "random bytes"
	if w == (Workload{}) {
		w, values = Workload{RecordBytes: 1000, Rate: 1000, Partitions: 12}, "zeros"
	}
	return fmt.Sprintf("records of %d %s on %s, with the latency taken at %d records a second", w.RecordBytes, values, phrase.Plural(w.Partitions, "partition"), w.Rate)
}

// hasWorkload reports whether the run measured anything under its workload.
func (r *Result) hasWorkload() bool {
	return slices.ContainsFunc(r.Samples, func(s Sample) bool { return s.Measure == "records_mb" })
}

// warnOfBacklog warns, once for each column, that the rate was too high for it.
func (r *run) warnOfBacklog(v visit) {
	column := v.contender
	if v.again {
		column = len(r.result.Contenders)
	}
	warning := r.result.backlogWarning(column)
	if !slices.Contains(r.result.Warnings, warning) {
		r.result.Warnings = append(r.result.Warnings, warning)
	}
}

// backlogWarning returns the warning that a column fell behind. A saved result has no other record of that, so its words
// must not change.
func (r *Result) backlogWarning(column int) string {
	return fmt.Sprintf("%s fell behind at %d records a second, so its latency includes a backlog; lower --rate", r.label(column), r.Workload.Rate)
}
