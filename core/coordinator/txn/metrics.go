package txn

import "github.com/prometheus/client_golang/prometheus"

// metrics holds the coordinator's metrics. Open transactions are counted by the partitions.
type metrics struct {
	ended   *prometheus.CounterVec
	timeout prometheus.Counter
	retries prometheus.Counter
}

func newMetrics(reg prometheus.Registerer) *metrics {
	ms := &metrics{
		ended: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "quorate_txn_ended_total", Help: "Transactions that this node completed as their coordinator.",
		}, []string{"outcome"}),
		timeout: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "quorate_txn_timeouts_total", Help: "Transactions that were aborted because they were open for longer than their timeout.",
		}),
		retries: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "quorate_txn_marker_retries_total", Help: "Times that markers were resent because a partition had not accepted them.",
		}),
	}
	for _, outcome := range []string{"commit", "abort"} {
		ms.ended.WithLabelValues(outcome)
	}
	if reg != nil {
		reg.MustRegister(ms.ended, ms.timeout, ms.retries)
	}
	return ms
}

func (ms *metrics) end(commit bool) {
	outcome := "abort"
	if commit {
		outcome = "commit"
	}
	ms.ended.WithLabelValues(outcome).Inc()
}
