package status

import (
	"context"
	"errors"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/prometheus/client_golang/prometheus/testutil/promlint"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensustest"
	"github.com/quorate/quorate/core/cluster/backendswitch"
)

// measured is a backend with metrics.
type measured struct {
	*consensustest.Fake
	metrics []consensus.Metric
	err     error
}

func (m measured) Metrics(context.Context) ([]consensus.Metric, error) { return m.metrics, m.err }

// Invalid metrics from a plugin must not break the broker's own.
func TestConsensusMetrics(t *testing.T) {
	peer := func(id string) map[string]string { return map[string]string{"peer": id} }
	client := measured{Fake: consensustest.NewFake(), metrics: []consensus.Metric{
		{Name: "queue_length", Value: 3, Labels: peer("2")},
		{Name: "queue_length", Value: 4, Labels: peer("3")},
		{Name: "queue_length", Value: 5, Labels: peer("3")},
		{Name: "queue_length", Value: 6},
		{Name: "queue_length", Counter: true, Value: 6, Labels: peer("4")},
		{Name: "no name", Value: 1},
		{Name: "label", Value: 1, Labels: map[string]string{"not a label": "x"}},
		{Name: "backend_label", Value: 1, Labels: map[string]string{"backend": "x"}},
		{Name: "", Value: 1},
		{Name: "commit_seconds_count", Value: 1, Labels: peer("2")},
		{Name: "utf", Value: 1, Labels: map[string]string{"a": "\xff"}},
	}}
	got := gather(t, client)
	for _, want := range []string{"quorate_consensus_plugin_up 1", "quorate_consensus_queue_length 3", "quorate_consensus_queue_length 4"} {
		if !slices.Contains(got, want) {
			t.Errorf("%s is missing from %q", want, got)
		}
	}
	for _, wrong := range []string{"quorate_consensus_queue_length 5", "quorate_consensus_queue_length 6", "quorate_consensus_backend_label 1"} {
		if slices.Contains(got, wrong) {
			t.Errorf("%s was exported, want it dropped", wrong)
		}
	}
	client.err = errors.New("away")
	client.SetDown(true)
	if got := gather(t, client); !slices.Contains(got, "quorate_consensus_plugin_up 0") {
		t.Errorf("got %q, want plugin_up 0", got)
	}
}

// A backend's quantiles are exported as a Prometheus summary.
func TestConsensusSummaries(t *testing.T) {
	quantile := func(group, q string) map[string]string { return map[string]string{"group": group, "quantile": q} }
	counter := func(name string, value float64) consensus.Metric {
		return consensus.Metric{Name: name, Counter: true, Value: value, Labels: map[string]string{"group": "1"}}
	}
	reg := prometheus.NewRegistry()
	reg.MustRegister(consensusMetrics{only(measured{Fake: consensustest.NewFake(), metrics: []consensus.Metric{
		counter("log_sync_seconds_count", 7), counter("log_sync_seconds_sum", 3.5),
		{Name: "log_sync_seconds", Value: 0.25, Labels: quantile("1", "0.5")},
		{Name: "log_sync_seconds", Value: 0.75, Labels: quantile("1", "0.99")},
		{Name: "log_sync_seconds", Value: 0.5, Labels: quantile("2", "0.99")},
		counter("snapshots_total", 2),
	}})})
	w := httptest.NewRecorder()
	promhttp.HandlerFor(reg, promhttp.HandlerOpts{}).ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), "GET", "/", nil))
	page := w.Body.String()
	for _, want := range []string{
		`log_sync_seconds{backend="fake",group="1",quantile="0.5"} 0.25`, `log_sync_seconds{backend="fake",group="1",quantile="0.99"} 0.75`,
		`log_sync_seconds_sum{backend="fake",group="1"} 3.5`, `log_sync_seconds_count{backend="fake",group="1"} 7`,
		`log_sync_seconds{backend="fake",group="2",quantile="0.99"} 0.5`, `snapshots_total{backend="fake",group="1"} 2`,
		`commit_seconds{backend="fake",quantile="0.99"} NaN`,
	} {
		if !strings.Contains(page, "\nquorate_consensus_"+want+"\n") {
			t.Errorf("no %s in\n%s", want, page)
		}
	}
	problems, err := promlint.New(strings.NewReader(page)).Lint()
	if err != nil || len(problems) > 0 {
		t.Errorf("promlint: %v %v", problems, err)
	}
}

// During a switch two backends run, which may have the same name and disagree about a metric's labels.
func TestMetricsOfTwoBackends(t *testing.T) {
	current := measured{Fake: consensustest.NewFake(), metrics: []consensus.Metric{{Name: "queue_length", Value: 3}}}
	other := measured{Fake: consensustest.NewFake(), metrics: []consensus.Metric{
		{Name: "queue_length", Counter: true, Value: 4, Labels: map[string]string{"peer": "2"}},
	}}
	other.SetDown(true)
	for _, use := range []string{"next", "previous"} {
		got := gatherFrom(t, func() []backendswitch.Running {
			return []backendswitch.Running{{Role: "current", Client: current}, {Role: use, Client: other}}
		})
		for _, want := range []string{
			"quorate_consensus_plugin_up 1", "quorate_consensus_queue_length 3",
			"quorate_" + use + "_consensus_plugin_up 0", "quorate_" + use + "_consensus_queue_length 4",
		} {
			if !slices.Contains(got, want) {
				t.Errorf("%s is missing from %q", want, got)
			}
		}
	}
}

// only lists c as the only running backend.
func only(c consensus.Client) func() []backendswitch.Running {
	return Log{Client: c}.Running
}

func gather(t *testing.T, c consensus.Client) []string {
	t.Helper()
	return gatherFrom(t, only(c))
}

// gatherFrom returns the name and value of every series.
func gatherFrom(t *testing.T, running func() []backendswitch.Running) []string {
	t.Helper()
	reg := prometheus.NewRegistry()
	reg.MustRegister(consensusMetrics{running})
	families, err := reg.Gather()
	if err != nil {
		t.Error(err)
	}
	var out []string
	for _, f := range families {
		for _, m := range f.GetMetric() {
			value := m.GetGauge().GetValue() + m.GetCounter().GetValue()
			out = append(out, f.GetName()+" "+string(rune('0'+int(value))))
		}
	}
	return out
}
