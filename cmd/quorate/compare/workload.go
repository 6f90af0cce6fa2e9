package compare

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/lab/benchload"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/core/parse"
)

// Workload is the load under which the throughput, latency and cost of topics are measured. Its values are random.
type Workload struct {
	RecordBytes int `json:"record_bytes"`
	Rate        int `json:"rate"` // records per second at which the latency is compared
	Partitions  int `json:"partitions"`
	// Rates is empty unless the latency is measured at several rates. It then begins with Rate.
	Rates []int `json:"rates,omitempty"`
}

var defaultWorkload = Workload{RecordBytes: benchload.RecordBytes, Rate: 1000, Partitions: 12}

const (
	// A value begins with a time stamp, and must fit into a batch of 1 MB.
	minRecordBytes, maxRecordBytes = 16, 950 << 10
	// The latency is measured for a second, which must hold enough records for a median.
	minRate, maxRate = 10, 1_000_000
	maxRates         = 8
	// maxPaced, in bytes per second, limits the backlog that a cluster may have to work off.
	maxPaced      = 1 << 30
	maxPartitions = 1000
	// behindAfter is the time for a second's records beyond which a cluster has not kept up with the rate.
	behindAfter = 1500 * time.Millisecond
)

// register adds the workload's flags. read must be called once they have been parsed.
func (w *Workload) register(f *pflag.FlagSet) (read func() error) {
	f.Var((*cli.ByteSize)(&w.RecordBytes), "record-size", "size of a record's value")
	rates := f.StringSlice("rate", []string{fmt.Sprint(w.Rate)}, "records per second while the latency is measured; several `rates`, such as 1k,5k,20k, give a curve")
	f.IntVarP(&w.Partitions, "partitions", "p", w.Partitions, "partitions of the topic on which throughput and latency are measured")
	return func() error {
		if err := w.setRates(*rates); err != nil {
			return err
		}
		return w.check()
	}
}

func (w *Workload) setRates(typed []string) error {
	var rates []int
	for _, text := range typed {
		rate, err := parse.Count(text)
		if err != nil {
			return cli.Usagef("--rate: %w", err)
		}
		if rate < minRate || rate > maxRate {
			return cli.Usagef("--rate has %d; use %d to %d records per second (the throughput is always measured at full speed)", rate, minRate, maxRate)
		}
		if !slices.Contains(rates, int(rate)) {
			rates = append(rates, int(rate))
		}
	}
	if len(rates) == 0 || len(rates) > maxRates {
		return cli.Usagef("--rate has %s; use 1 to %d", humanize.Plural(len(rates), "rate"), maxRates)
	}
	w.Rate = rates[0]
	if len(rates) > 1 {
		w.Rates = rates
	}
	return nil
}

func (w Workload) check() error {
	size, highest := parse.FormatSize(int64(w.RecordBytes)), slices.Max(w.ascending())
	switch {
	case w.RecordBytes < minRecordBytes || w.RecordBytes > maxRecordBytes:
		return cli.Usagef("--record-size is %s; use a size from %d to %s", size, minRecordBytes, parse.FormatSize(maxRecordBytes))
	case highest > maxPaced/w.RecordBytes:
		return cli.Usagef("--rate %d with --record-size %s is more than %s per second; lower one of them", highest, size, humanize.Bytes(maxPaced))
	case w.Partitions < 1 || w.Partitions > maxPartitions:
		return cli.Usagef("--partitions is %d; use 1 to %d", w.Partitions, maxPartitions)
	}
	return nil
}

// isZero reports whether the workload is that of a result of an earlier version.
func (w Workload) isZero() bool { return w.RecordBytes == 0 }

// ascending returns all rates, from the lowest to the highest.
func (w Workload) ascending() []int {
	return slices.Compact(slices.Sorted(slices.Values(append([]int{w.Rate}, w.Rates...))))
}

// shortRate formats a rate as --rate takes it.
func shortRate(rate int) string {
	if rate >= 1000 && rate%100 == 0 {
		return fmt.Sprint(float64(rate)/1000, "k")
	}
	return fmt.Sprint(rate)
}

// latencyFigure is a percentile of the time from producer to consumer.
type latencyFigure struct {
	key, label string
	of         func(sorted []float64) float64
}

var latencyFigures = []latencyFigure{{"p50", "median", middle}, {"p99", "99th percentile", percentile(99).of}}

// loadPrefix begins the keys of the measures that make up the curve of latency against load.
const loadPrefix = "load_"

func (f latencyFigure) keyAt(rate int) string { return fmt.Sprintf("%s%d_%s", loadPrefix, rate, f.key) }

// curve returns the measures of the latency at each rate, or nil if there is only one.
func (w Workload) curve() (out []Measure) {
	if len(w.Rates) < 2 {
		return nil
	}
	for _, f := range latencyFigures {
		for _, rate := range w.ascending() {
			out = append(out, Measure{Key: f.keyAt(rate), Topic: byLoad, Label: fmt.Sprintf("%s at %d records/s", f.label, rate), Unit: "ms"})
		}
	}
	return out
}

// measures returns Measures, with the run's curve after those for records.
func (r *Result) measures() []Measure {
	at := slices.IndexFunc(Measures, func(m Measure) bool { return m.Topic != records })
	return slices.Concat(Measures[:at], r.Workload.curve(), Measures[at:])
}

// flags returns the flags that choose the workload, without those that have their defaults.
func (w Workload) flags() (out []string) {
	if w.RecordBytes != defaultWorkload.RecordBytes {
		out = append(out, "--record-size "+parse.FormatSize(int64(w.RecordBytes)))
	}
	if len(w.Rates) > 0 {
		var rates []string
		for _, rate := range w.Rates {
			rates = append(rates, shortRate(rate))
		}
		out = append(out, "--rate "+strings.Join(rates, ","))
	} else if w.Rate != defaultWorkload.Rate {
		out = append(out, "--rate "+shortRate(w.Rate))
	}
	if w.Partitions != defaultWorkload.Partitions {
		out = append(out, fmt.Sprint("--partitions ", w.Partitions))
	}
	return out
}

// String describes the workload. The zero value stands for the fixed load of earlier versions.
func (w Workload) String() string {
	values := "random bytes"
	if w.isZero() {
		w, values = Workload{RecordBytes: 1000, Rate: 1000, Partitions: 12}, "zeros"
	}
	return fmt.Sprintf("records of %d %s on %s, with the latency taken at %d records a second", w.RecordBytes, values, humanize.Plural(w.Partitions, "partition"), w.Rate)
}

// hasWorkload reports whether the run measured anything under its workload.
func (r *Result) hasWorkload() bool {
	return slices.ContainsFunc(r.Samples, func(s Sample) bool { return s.Measure == "records_mb" })
}

// warnOfBacklog warns, once for each column, that the rate was too high for it.
func (r *run) warnOfBacklog(v visit) {
	warning := r.result.backlogWarning(r.result.columnOf(v))
	if !slices.Contains(r.result.Warnings, warning) {
		r.result.Warnings = append(r.result.Warnings, warning)
	}
}

// backlogWarning returns the warning that a column fell behind. A saved result has no other record of that, so its words
// must not change.
func (r *Result) backlogWarning(column int) string {
	return fmt.Sprintf("%s fell behind at %d records a second, so its latency includes a backlog; lower --rate", r.label(column), r.Workload.Rate)
}
