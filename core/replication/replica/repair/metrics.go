package repair

import (
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/protocol/adminrpc"
)

type metrics struct {
	damaged, repaired, fetched, skipped, scrubbed prometheus.Counter
	passed                                        prometheus.Gauge
}

func newMetrics() metrics {
	counter := func(name, help string) prometheus.Counter {
		return prometheus.NewCounter(prometheus.CounterOpts{Name: name, Help: help})
	}
	return metrics{
		damaged:  counter("quorate_log_damage_found_total", "Times that a local replica was found to be damaged."),
		repaired: counter("quorate_log_repairs_total", "Times that a damaged replica became whole again."),
		fetched:  counter("quorate_log_repair_fetched_bytes_total", "Bytes fetched from other replicas for repairs."),
		skipped:  counter("quorate_log_skipped_offsets_total", "Damaged offsets that an operator has skipped."),
		scrubbed: counter("quorate_log_scrub_read_bytes_total", "Bytes that scrubs have read."),
		passed: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "quorate_log_scrub_completed_timestamp_seconds",
			Help: "When the background scrubber last completed a pass, or 0.",
		}),
	}
}

func (m metrics) register(reg prometheus.Registerer, r *Repairer) {
	reg.MustRegister(m.damaged, m.repaired, m.fetched, m.skipped, m.scrubbed, m.passed)
	for _, state := range []adminrpc.DamageState{adminrpc.Repairing, adminrpc.Waiting, adminrpc.NoCopy} {
		reg.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "quorate_log_damaged_ranges", Help: "Ranges of offsets that local replicas cannot read.",
			ConstLabels: prometheus.Labels{"state": string(state)},
		}, func() float64 {
			return float64(len(slices.DeleteFunc(r.List(""), func(d adminrpc.Damage) bool { return d.State != state })))
		}))
	}
}
