package share

import "github.com/prometheus/client_golang/prometheus"

type metrics struct {
	sessions, queues                           prometheus.Gauge
	delivered, expired, exhausted, failedCalls prometheus.Counter
	acknowledged                               [len(typeNames)]prometheus.Counter
	calls                                      prometheus.Histogram
}

func newMetrics(reg prometheus.Registerer) *metrics {
	gauge := func(name, help string) prometheus.Gauge {
		return prometheus.NewGauge(prometheus.GaugeOpts{Name: "quorate_share_" + name, Help: help})
	}
	counter := func(name, help string) prometheus.Counter {
		return prometheus.NewCounter(prometheus.CounterOpts{Name: "quorate_share_" + name, Help: help})
	}
	ms := &metrics{
		sessions:    gauge("sessions", "Open share sessions."),
		queues:      gauge("partitions", "Partitions that this node serves to share groups, counted once for each group."),
		delivered:   counter("delivered_records_total", "Records that were handed to members of share groups, including repeated deliveries."),
		expired:     counter("expired_locks_total", "Records whose lock expired before they were acknowledged."),
		exhausted:   counter("exhausted_records_total", "Records that were archived because they had reached the delivery limit."),
		failedCalls: counter("progress_failures_total", "Attempts to load or store the progress of a share group that failed."),
		calls: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "quorate_share_progress_seconds", Help: "Time to load or store the progress of a share group at its coordinator.",
			Buckets: prometheus.ExponentialBuckets(0.0005, 4, 8),
		}),
	}
	acknowledged := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "quorate_share_acknowledged_records_total", Help: "Records that members of share groups have acknowledged.",
	}, []string{"type"})
	for typ, name := range typeNames {
		ms.acknowledged[typ] = acknowledged.WithLabelValues(name)
	}
	if reg != nil {
		reg.MustRegister(ms.sessions, ms.queues, ms.delivered, ms.expired, ms.exhausted, ms.failedCalls, ms.calls, acknowledged)
	}
	return ms
}
