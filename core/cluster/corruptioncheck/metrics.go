package corruptioncheck

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/consensus"
)

// The values of the label log.
const (
	metadataKind = "metadata"
	logletKind   = "loglet"
)

func kindOf(g consensus.GroupID) string {
	if g == consensus.Metadata {
		return metadataKind
	}
	return logletKind
}

func (w *Watch) register(reg prometheus.Registerer) {
	w.comparisons = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "quorate_checksum_matches_total", Help: "Checksums of a peer's log that matched this broker's.",
	}, []string{"log"})
	reg.MustRegister(w.comparisons)
	for _, kind := range []string{metadataKind, logletKind} {
		w.comparisons.WithLabelValues(kind)
		reg.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "quorate_stopped_logs", Help: "Logs that are stopped because their replicas differ.", ConstLabels: prometheus.Labels{"log": kind},
		}, func() (n float64) {
			for _, s := range w.stops() {
				if kindOf(s.Group) == kind {
					n++
				}
			}
			return n
		}))
	}
}
