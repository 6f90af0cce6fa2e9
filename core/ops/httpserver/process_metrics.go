package httpserver

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
)

// NewRegistry returns the metrics that a process has before it has a broker. droppedLines is how
// many lines of its log were dropped.
func NewRegistry(version string, droppedLines func() uint64) *prometheus.Registry {
	build := prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "quorate_build_info", Help: "Always 1, labelled with the node's version.", ConstLabels: prometheus.Labels{"version": version},
	})
	build.Set(1)
	reg := prometheus.NewRegistry()
	reg.MustRegister(
		build, collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
		prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "quorate_stderr_dropped_lines_total", Help: "Lines of the node's log that were dropped because nothing read its stderr.",
		}, func() float64 { return float64(droppedLines()) }),
	)
	return reg
}
