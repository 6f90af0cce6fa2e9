package wal

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Stats describes how full the commit log is.
type Stats struct {
	QueuedBytes int64 // reserved or waiting for a round
	UsedBytes   int64 // what recovery would replay or verify
	Reclaimable bool  // Checkpoint would free a file
	Blocked     bool  // appends wait for a checkpoint
}

// Stats returns the current figures.
func (c *Committer) Stats() Stats {
	c.mu.Lock()
	defer c.mu.Unlock()
	full, _ := c.ring.Full()
	return Stats{QueuedBytes: c.space.reserved, UsedBytes: c.ring.Used(), Reclaimable: full != 0, Blocked: c.space.ringFull}
}

// commitMetrics holds the quorate_wal_* metrics.
type commitMetrics struct {
	reg              prometheus.Registerer
	frames           prometheus.Counter
	bytes            prometheus.Counter
	inPlace          prometheus.Counter
	stalls           prometheus.Counter
	expiredDeferrals prometheus.Counter
	checkpoints      prometheus.Counter
	roundFrames      prometheus.Histogram
	roundBytes       prometheus.Histogram
	latency          prometheus.Histogram
}

// WithCommitMetrics registers the commit log's metrics with reg.
func WithCommitMetrics(reg prometheus.Registerer) CommitOption {
	metrics := newCommitMetrics(reg) // once, so that the option can serve a second attempt to open
	return func(o *commitOptions) { o.metrics = metrics }
}

func newCommitMetrics(reg prometheus.Registerer) *commitMetrics {
	counter := func(name, help string) prometheus.Counter {
		return prometheus.NewCounter(prometheus.CounterOpts{Name: name, Help: help})
	}
	histogram := func(name, help string, start, factor float64, n int) prometheus.Histogram {
		return prometheus.NewHistogram(prometheus.HistogramOpts{Name: name, Help: help, Buckets: prometheus.ExponentialBuckets(start, factor, n)})
	}
	m := &commitMetrics{
		reg:              reg,
		frames:           counter("quorate_wal_frames_total", "Appends that were committed through the commit log."),
		bytes:            counter("quorate_wal_bytes_total", "Bytes of record batches that were committed through the commit log."),
		inPlace:          counter("quorate_wal_in_place_bytes_total", "The part of quorate_wal_bytes_total that was written only once, to its partition."),
		stalls:           counter("quorate_wal_stalls_total", "Appends that had to wait because the disk was behind."),
		expiredDeferrals: counter("quorate_wal_expired_holds_total", "Syncs that waited 5 ms for more records from a producer, and then started without them."),
		checkpoints:      counter("quorate_wal_checkpoints_total", "Checkpoints: logs were synced so that commit log files can be reused."),
		roundFrames:      histogram("quorate_wal_round_frames", "Appends that one write and one sync made durable.", 1, 4, 8),
		roundBytes:       histogram("quorate_wal_round_bytes", "Bytes that one write and one sync made durable.", 1024, 4, 9),
		latency:          histogram("quorate_wal_sync_seconds", "Time of one write and one sync of the commit log, or of the sync of a large append.", 0.0001, 2, 14),
	}
	if reg != nil {
		reg.MustRegister(m.frames, m.bytes, m.inPlace, m.stalls, m.expiredDeferrals, m.checkpoints, m.roundFrames, m.roundBytes, m.latency)
	}
	return m
}

// watch registers the gauges that are computed on each scrape.
func (m *commitMetrics) watch(c *Committer) {
	if m.reg == nil {
		return
	}
	gauge := func(name, help string, value func() float64) {
		m.reg.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, value))
	}
	gauge("quorate_wal_queue_bytes", "Bytes of record batches waiting for the commit log's disk.", func() float64 {
		return float64(c.Stats().QueuedBytes)
	})
	gauge("quorate_wal_used_bytes", "Bytes that would be replayed or verified after a crash.", func() float64 { return float64(c.ring.Used()) })
}

// committed counts a round.
func (m *commitMetrics) committed(r *round, took time.Duration) {
	m.frames.Add(float64(r.count))
	m.bytes.Add(float64(r.copied + r.inPlace))
	m.inPlace.Add(float64(r.inPlace))
	m.roundFrames.Observe(float64(r.count))
	m.roundBytes.Observe(float64(r.copied + r.inPlace))
	m.latency.Observe(took.Seconds())
}
