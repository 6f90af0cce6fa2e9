package quarantine

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/protocol/adminrpc"
)

var (
	entriesDesc = prometheus.NewDesc("quorate_aside_entries", "Partitions, ranges of records and logs that this node has set aside, if they may hold records.", nil, nil)
	bytesDesc   = prometheus.NewDesc("quorate_aside_bytes", "Disk space of all that this node has set aside.", nil, nil)
)

// Describe implements prometheus.Collector.
func (*Store) Describe(ch chan<- *prometheus.Desc) {
	ch <- entriesDesc
	ch <- bytesDesc
}

// Collect implements prometheus.Collector.
func (s *Store) Collect(ch chan<- prometheus.Metric) {
	entries, _ := s.List() // the cluster's health reports the error; here it would fail the whole scrape
	sum := adminrpc.Summarize(entries)
	ch <- prometheus.MustNewConstMetric(entriesDesc, prometheus.GaugeValue, float64(sum.Entries-sum.NoRecords))
	ch <- prometheus.MustNewConstMetric(bytesDesc, prometheus.GaugeValue, float64(sum.Bytes))
}
