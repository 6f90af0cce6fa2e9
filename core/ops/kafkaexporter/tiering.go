package kafkaexporter

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/protocol/adminrpc"
)

// Tiering collects the sums over the tiered partitions that a node leads.
type Tiering func() adminrpc.Tiering

// Describe implements prometheus.Collector.
func (Tiering) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (f Tiering) Collect(out chan<- prometheus.Metric) {
	emit := func(name, help string, value float64) {
		out <- prometheus.MustNewConstMetric(prometheus.NewDesc(name, help, nil, nil), prometheus.GaugeValue, value)
	}
	t := f()
	emit("quorate_tiered_local_bytes", "Size on this node of the tiered partitions that it leads.", float64(t.LocalBytes))
	emit("quorate_tiered_remote_bytes", "Size in the object store of the tiered partitions that this node leads.", float64(t.RemoteBytes))
	emit("quorate_tiered_troubled_partitions", "Tiered partitions led by this node whose uploads, deletions or reads fail, or whose upload is 15 minutes late.", float64(t.Troubled))
	emit("quorate_tiered_upload_lag_bytes", "Bytes that this node has yet to upload.", float64(t.LagBytes))
	emit("quorate_tiered_upload_lag_seconds", "How long the oldest pending upload of this node has been due.", float64(t.LagMillis)/1000)
}
