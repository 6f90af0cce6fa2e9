package grayfailure

import (
	"fmt"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

var (
	stalledDesc = prometheus.NewDesc("quorate_job_stalled_seconds",
		"How long a job of this broker has been stalled; 0 until broker.stall.timeout.ms.", []string{"task"}, nil)
	linkDesc = prometheus.NewDesc("quorate_peer_link_up",
		"0 while requests to a peer's cluster listener fail or lose packets.", []string{"peer"}, nil)
	sidelinedDesc = prometheus.NewDesc("quorate_broker_sidelined",
		"1 while this broker leads only what no other broker can.", nil, nil)
	lostDesc = prometheus.NewDesc("quorate_cluster_lost",
		"1 while the other brokers have probably carried on without this one.", nil, nil)
)

// Describe implements prometheus.Collector.
func (m *Monitor) Describe(descs chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{stalledDesc, linkDesc, sidelinedDesc, lostDesc} {
		descs <- d
	}
}

// Collect implements prometheus.Collector.
func (m *Monitor) Collect(metrics chan<- prometheus.Metric) {
	flag := func(d *prometheus.Desc, set bool, labels ...string) {
		value := 0.0
		if set {
			value = 1
		}
		metrics <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, labels...)
	}
	s := m.Status()
	stalls := map[string]time.Duration{JobCommitLog: 0} // several jobs may share a name
	for _, j := range s.Jobs {
		if j.Stalled {
			stalls[j.Name] = max(stalls[j.Name], j.Behind)
		}
	}
	for name, behind := range stalls {
		metrics <- prometheus.MustNewConstMetric(stalledDesc, prometheus.GaugeValue, behind.Seconds(), name)
	}
	for _, l := range s.Links {
		flag(linkDesc, !l.State.Bad(), fmt.Sprint(l.Peer))
	}
	flag(sidelinedDesc, s.Sidelined != "")
	flag(lostDesc, s.Lost != "")
}
