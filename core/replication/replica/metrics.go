package replica

import (
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/core/cluster/metadata/trie"
)

// metrics holds the package's counters. Gauges over partitions are computed on each scrape.
type metrics struct {
	isrShrinks, isrExpands prometheus.Counter
	fetchErrors            prometheus.Counter
	fetchLag               *prometheus.GaugeVec
	reports                prometheus.Counter
	appends, appendedBytes *prometheus.CounterVec
	throttledBytes         *prometheus.CounterVec
	leader, follower       appendMetrics
	produceStages          *prometheus.HistogramVec
	fetchStages            *prometheus.HistogramVec

	validate, append, localSync, replication prometheus.Observer
	fetches                                  [2]fetchStages // index 0 for consumers, 1 for followers
}

// appendMetrics holds the append metrics of one role.
type appendMetrics struct{ appends, bytes prometheus.Counter }

func (a *appendMetrics) count(bytes int) {
	a.appends.Inc()
	a.bytes.Add(float64(bytes))
}

// appended counts an append as leader, and the time of its stages.
func (ms *metrics) appended(bytes int, validate, write time.Duration) {
	ms.leader.count(bytes)
	ms.validate.Observe(validate.Seconds())
	ms.append.Observe(write.Seconds())
}

// fetchStages holds the fetch stage observers for one kind of reader.
type fetchStages struct{ read, wait prometheus.Observer }

// stageBuckets spans 20 µs to 19 s.
var stageBuckets = prometheus.ExponentialBuckets(0.00002, 2.5, 16)

// stages creates the stage observers.
func (ms *metrics) stages() {
	histogram := func(name, help string, labels ...string) *prometheus.HistogramVec {
		return prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: name, Help: help, Buckets: stageBuckets}, labels)
	}
	ms.produceStages = histogram("quorate_produce_stage_seconds", "Time spent in each stage of an append to one partition.", "stage")
	ms.validate, ms.append = ms.produceStages.WithLabelValues("validate"), ms.produceStages.WithLabelValues("append")
	ms.localSync, ms.replication = ms.produceStages.WithLabelValues("local_sync"), ms.produceStages.WithLabelValues("replication")
	ms.fetchStages = histogram("quorate_fetch_stage_seconds", "Time spent in each stage of a fetch.", "reader", "stage")
	for i, reader := range []string{"consumer", "follower"} {
		ms.fetches[i] = fetchStages{ms.fetchStages.WithLabelValues(reader, "read"), ms.fetchStages.WithLabelValues(reader, "wait")}
	}
	role := func(name string) appendMetrics {
		return appendMetrics{ms.appends.WithLabelValues(name), ms.appendedBytes.WithLabelValues(name)}
	}
	ms.leader, ms.follower = role("leader"), role("follower")
}

func newMetrics(partitions *partitionTable, reg prometheus.Registerer) *metrics {
	counter := func(name, help string) prometheus.Counter {
		return prometheus.NewCounter(prometheus.CounterOpts{Name: name, Help: help})
	}
	ms := &metrics{
		isrShrinks:  counter("quorate_replica_isr_shrinks_total", "Times that a follower left the in-sync replicas of a partition led here."),
		isrExpands:  counter("quorate_replica_isr_expands_total", "Times that a follower joined the in-sync replicas of a partition led here."),
		fetchErrors: counter("quorate_replica_fetch_errors_total", "Fetches from leaders that failed as a whole."),
		fetchLag: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "quorate_replica_fetch_lag_records",
			Help: "Largest number of committed records that a partition was missing after the last fetch from a leader.",
		}, []string{"leader"}),
		reports: counter("quorate_replica_reports_total", "Durability reports sent to leaders while a fetch was pending."),
		appends: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "quorate_replica_appends_total", Help: "Appends to partitions, as their leader or as a follower."}, []string{"role"}),
		throttledBytes: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "quorate_replica_throttled_bytes_total",
			Help: "Bytes of throttled replicas, sent as their leader or copied as a follower.",
		}, []string{"role"}),
		appendedBytes: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "quorate_replica_appended_bytes_total", Help: "Bytes of record batches that were appended."}, []string{"role"}),
	}
	ms.stages()
	if reg != nil {
		reg.MustRegister(ms.isrShrinks, ms.isrExpands, ms.fetchErrors, ms.fetchLag, ms.reports, ms.appends, ms.appendedBytes, ms.throttledBytes, ms.produceStages, ms.fetchStages)
		for _, g := range []struct {
			name, help string
			counts     func(*Partition, *leadership) bool
		}{
			{"quorate_replica_partitions", "Replicas on this broker.", func(*Partition, *leadership) bool { return true }},
			{"quorate_replica_leaders", "Partitions led here.", func(_ *Partition, l *leadership) bool { return l.mine }},
			{"quorate_replica_under_replicated_partitions", "Partitions led here with replicas out of sync.", func(_ *Partition, l *leadership) bool { return l.mine && len(l.isr) < len(l.replicas) }},
			{"quorate_replica_under_min_isr_partitions", "Partitions led here that refuse acks=all.", func(_ *Partition, l *leadership) bool { return l.mine && l.underMinISR() }},
			{"quorate_replica_offline_partitions", "Local replicas whose partition has no leader.", func(_ *Partition, l *leadership) bool { return l.leader < 0 }},
		} {
			reg.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: g.name, Help: g.help}, func() float64 { return partitions.countPartitions(g.counts) }))
		}
		reg.MustRegister(
			prometheus.NewGaugeFunc(prometheus.GaugeOpts{
				Name: "quorate_replica_open_transactions",
				Help: "Transactions with records in a partition led here and no marker there yet.",
			}, partitions.openTransactions),
			prometheus.NewGaugeFunc(prometheus.GaugeOpts{
				Name: "quorate_replica_last_stable_offset_lag_records",
				Help: "Committed records that open transactions hide from read_committed consumers; the maximum over partitions led here.",
			}, partitions.lastStableLag),
		)
	}
	return ms
}

func (t *partitionTable) countPartitions(counts func(*Partition, *leadership) bool) float64 {
	n := 0
	for p := range trie.Values(t.current()) {
		if l := p.leadership.Load(); l != nil && counts(p, l) {
			n++
		}
	}
	return float64(n)
}

func (t *partitionTable) openTransactions() float64 {
	n := 0
	for p := range trie.Values(t.current()) {
		if l := p.leadership.Load(); l != nil && l.mine {
			n += p.log.OpenTransactions()
		}
	}
	return float64(n)
}

func (t *partitionTable) lastStableLag() float64 {
	most := int64(0)
	for p := range trie.Values(t.current()) {
		if l := p.leadership.Load(); l != nil && l.mine {
			mark := p.highWatermark.Load()
			most = max(most, mark-p.log.LastStable(mark))
		}
	}
	return float64(most)
}

func (ms *metrics) setFetchLag(leader int32, records int64) {
	ms.fetchLag.WithLabelValues(strconv.Itoa(int(leader))).Set(float64(records))
}

func (ms *metrics) dropFetchLag(leader int32) {
	ms.fetchLag.DeleteLabelValues(strconv.Itoa(int(leader)))
}
