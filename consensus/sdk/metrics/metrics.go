// Package metrics helps a backend implement consensus.Metricser and fill in
// consensus.Status. It uses no metrics library, so it adds no dependency to a plugin.
package metrics

import (
	"strconv"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/consensus"
)

// List collects the result of Metrics. Labels are given as alternating names and values.
type List []consensus.Metric

// Gauge adds a value that can rise and fall.
func (l *List) Gauge(name string, value float64, labels ...string) { l.add(name, false, value, labels) }

// Counter adds a value that only rises.
func (l *List) Counter(name string, value uint64, labels ...string) {
	l.add(name, true, float64(value), labels)
}

// Summary adds name_count, name_sum, and the quantiles 0.5, 0.99 and 1 of the last
// minute, in seconds.
func (l *List) Summary(name string, of *Latency, labels ...string) {
	count, sum := of.Totals()
	l.Counter(name+"_count", count, labels...)
	l.add(name+"_sum", true, sum.Seconds(), labels)
	recent := of.LastMinute(time.Now())
	for _, percent := range []uint64{50, 99, 100} {
		quantile := strconv.FormatFloat(float64(percent)/100, 'f', -1, 64)
		l.Gauge(name, recent.Percentile(percent).Seconds(), append([]string{"quantile", quantile}, labels...)...)
	}
}

func (l *List) add(name string, counter bool, value float64, labels []string) {
	m := consensus.Metric{Name: name, Counter: counter, Value: value}
	if len(labels) > 0 {
		m.Labels = make(map[string]string, len(labels)/2)
	}
	for i := 0; i+1 < len(labels); i += 2 {
		m.Labels[labels[i]] = labels[i+1]
	}
	*l = append(*l, m)
}

// Outcomes counts proposals by outcome. It is safe for concurrent use.
type Outcomes struct {
	Committed, Rejected, Unknown atomic.Uint64
}

// Add counts one proposal.
func (o *Outcomes) Add(outcome consensus.Outcome) {
	switch outcome {
	case consensus.Committed:
		o.Committed.Add(1)
	case consensus.Rejected:
		o.Rejected.Add(1)
	default:
		o.Unknown.Add(1)
	}
}
