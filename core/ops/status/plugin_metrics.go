package status

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/backendswitch"
	"github.com/quorate/quorate/core/ops/httpserver"
)

const (
	// pluginMetricsWait bounds the request to the plugin within one scrape.
	pluginMetricsWait = time.Second
	// maxPluginSeries limits the series that one plugin can add to a scrape.
	maxPluginSeries = 2000
)

// backendPrefixes gives the backends of a node metric names of their own, by their use. A label would change the
// series that dashboards and alerts know, and two backends may give one name different labels.
var backendPrefixes = map[string]string{
	httpserver.CurrentBackend: "quorate_consensus_",
	"next":                    "quorate_next_consensus_",
	"previous":                "quorate_previous_consensus_",
}

// consensusMetrics exports the process metrics and the own metrics of each running backend, with the backend as a label.
type consensusMetrics struct {
	running func() []backendswitch.Running
}

// Describe implements prometheus.Collector. It sends nothing, because a backend's metrics are not
// known in advance.
func (consensusMetrics) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (c consensusMetrics) Collect(out chan<- prometheus.Metric) {
	var sources []pluginSource
	for _, r := range c.running() {
		sources = append(sources, pluginSource{prefix: backendPrefixes[r.Role], backend: r.Client.Describe().Backend, client: r.Client})
	}
	collectPlugins(out, sources)
}

// pluginSource is a plugin process, with the prefix and the label of its metrics.
type pluginSource struct {
	prefix, backend string
	client          consensus.Client
}

// collectPlugins asks the plugins at once, so that a hung one does not delay the others.
func collectPlugins(out chan<- prometheus.Metric, sources []pluginSource) {
	own := make([][]consensus.Metric, len(sources))
	ctx, cancel := context.WithTimeout(context.Background(), pluginMetricsWait)
	defer cancel()
	var wg sync.WaitGroup
	for i, source := range sources {
		wg.Go(func() {
			// After an error the plugin has no metrics, or is down (see plugin_up).
			if metrics, err := source.client.Metrics(ctx); err == nil {
				own[i] = metrics
			}
		})
	}
	wg.Wait()
	shapes := map[string]map[string]string{} // plugins with one prefix must agree on what a name is
	for i, source := range sources {
		if shapes[source.prefix] == nil {
			shapes[source.prefix] = map[string]string{}
		}
		s := &series{out: out, prefix: source.prefix, backend: source.backend, seen: map[string]bool{}, shapes: shapes[source.prefix]}
		s.collect(source.client.Health(), own[i])
	}
}

// collect emits the metrics of one backend.
func (s *series) collect(h consensus.Health, own []consensus.Metric) {
	up := 0.0
	if h.State == "running" || h.State == "slow" {
		up = 1
	}
	loop := 0.0
	if h.CrashLoop {
		loop = 1
	}
	s.add(consensus.Metric{Name: "plugin_up", Value: up})
	s.add(consensus.Metric{Name: "plugin_crash_loop", Value: loop})
	s.addStoreProblem(h)
	s.add(consensus.Metric{Name: "plugin_restarts_total", Counter: true, Value: float64(h.Restarts)})
	s.addSummary(summary{
		name: "commit_seconds", quantiles: map[float64]float64{0.5: h.CommitP50.Seconds(), 0.99: h.CommitP99.Seconds()},
		count: h.Commits, sum: h.CommitTime.Seconds(),
	})
	s.addSummary(summary{
		name: "hop_seconds", quantiles: map[float64]float64{0.5: h.HopP50.Seconds(), 0.99: h.HopP99.Seconds()},
		count: h.Hops, sum: h.HopTime.Seconds(),
	})
	s.add(consensus.Metric{Name: "plugin_loop_age_seconds", Value: h.LoopAge.Seconds()})
	s.add(consensus.Metric{Name: "plugin_sync_age_seconds", Value: h.SyncAge.Seconds()})
	summaries, others := summarize(own[:min(len(own), maxPluginSeries)])
	for _, id := range slices.Sorted(maps.Keys(summaries)) {
		s.addSummary(*summaries[id])
	}
	for _, m := range others {
		s.add(m)
	}
}

// addStoreProblem emits one series for each kind, of which at most one is 1.
func (s *series) addStoreProblem(h consensus.Health) {
	const other = "other"
	for _, kind := range []consensus.StoreProblemKind{
		consensus.StoreUnreachable, consensus.StoreSlow, consensus.StoreRefusing, consensus.StoreDamaged, consensus.StoreLost, other,
	} {
		m := consensus.Metric{Name: "plugin_store_problem", Labels: map[string]string{"kind": string(kind)}}
		if h.StoreProblem != "" && cmp.Or(h.StoreProblemKind, other) == kind {
			m.Value = 1
		}
		s.add(m)
	}
}

// series emits metrics, skipping any that would fail the whole scrape: invalid names, duplicate
// series, names reused with different labels, and names that belong to a summary.
type series struct {
	out     chan<- prometheus.Metric
	prefix  string
	backend string
	seen    map[string]bool
	shapes  map[string]string // label names and kind by name
}

func (s *series) add(m consensus.Metric) {
	kind, name := prometheus.GaugeValue, "gauge"
	if m.Counter {
		kind, name = prometheus.CounterValue, "counter"
	}
	s.send(m.Name, name, m.Labels, func(desc *prometheus.Desc, labels []string) (prometheus.Metric, error) {
		return prometheus.NewConstMetric(desc, kind, m.Value, labels...)
	})
}

func (s *series) addSummary(m summary) {
	for q, value := range m.quantiles {
		if value == 0 && strings.HasSuffix(m.name, "_seconds") { // nothing was measured, for which Prometheus has NaN
			m.quantiles[q] = math.NaN()
		}
	}
	s.send(m.name, "summary", m.labels, func(desc *prometheus.Desc, labels []string) (prometheus.Metric, error) {
		return prometheus.NewConstSummary(desc, m.count, m.sum, m.quantiles, labels...)
	})
}

func (s *series) send(name, kind string, labels map[string]string, build func(*prometheus.Desc, []string) (prometheus.Metric, error)) {
	names := slices.Sorted(maps.Keys(labels))
	values := make([]string, len(names))
	for i, n := range names {
		values[i] = labels[n]
	}
	id, shape := fmt.Sprintf("%q%q", name, values), fmt.Sprintf("%q%s", names, kind)
	if known, ok := s.shapes[name]; s.seen[id] || ok && known != shape || s.clashes(name, kind) {
		return
	}
	s.seen[id], s.shapes[name] = true, shape
	desc := prometheus.NewDesc(s.prefix+name, "Reported by the consensus plugin or its supervisor.",
		names, prometheus.Labels{"backend": s.backend})
	metric, err := build(desc, values)
	if err != nil {
		return // Prometheus rejects the name or a label
	}
	s.out <- metric
}

// clashes reports whether a metric and an earlier one differ only by a suffix that a summary reserves.
func (s *series) clashes(name, kind string) bool {
	for _, suffix := range []string{"_count", "_sum"} {
		base, ok := strings.CutSuffix(name, suffix)
		if ok && strings.HasSuffix(s.shapes[base], "summary") || kind == "summary" && s.shapes[name+suffix] != "" {
			return true
		}
	}
	return false
}
