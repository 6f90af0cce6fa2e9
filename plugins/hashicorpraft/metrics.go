package hashicorpraft

import (
	"strconv"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/metrics"
)

var _ consensus.Metricser = (*backend)(nil)

// Metrics implements consensus.Metricser.
func (b *backend) Metrics() []consensus.Metric {
	var m metrics.List
	if s := b.listening(); s != nil {
		s.metrics(&m)
	}
	for _, g := range b.groups.All() {
		g.metrics(&m)
	}
	return m
}

func (g *group) metrics(m *metrics.List) {
	name := strconv.FormatUint(uint64(g.spec.ID), 10)
	m.Gauge("term", float64(g.raft.CurrentTerm()), "group", name)
	m.Gauge("last_index", float64(g.raft.LastIndex()), "group", name)
	m.Gauge("commit_index", float64(g.raft.CommitIndex()), "group", name)
	m.Gauge("applied_index", float64(g.raft.AppliedIndex()), "group", name)
	if contact := g.raft.LastContact(); !contact.IsZero() {
		m.Gauge("leader_last_contact_seconds", time.Since(contact).Seconds(), "group", name)
	}
	loop, syncing := g.LoopAge()
	m.Gauge("loop_age_seconds", loop.Seconds(), "group", name)
	m.Gauge("log_sync_in_progress_seconds", syncing.Seconds(), "group", name)
	m.Summary("log_sync_seconds", &g.store.latency, "group", name)
	total, _ := g.store.latency.Totals()
	m.Counter("log_syncs_total", total, "group", name)
	m.Counter("leaders_gone_total", g.failover.leadersGone.Load(), "group", name)
	m.Counter("snapshots_saved_total", g.snapshots.saves.Load(), "group", name)
	m.Counter("snapshots_installed_total", g.snapshots.installs.Load(), "group", name)
	for id, c := range g.peers.counters() {
		peer := strconv.FormatUint(id, 10)
		m.Counter("peer_request_failures_total", c.failures, "group", name, "peer", peer)
		m.Counter("peer_snapshots_sent_total", c.snapshots, "group", name, "peer", peer)
	}
}

func (s *streams) metrics(m *metrics.List) {
	m.Counter("peer_connections_refused_total", s.endpoint.Refused())
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, t := range s.traffic {
		peer := strconv.FormatUint(id, 10)
		m.Counter("peer_connections_total", t.connections.Load(), "peer", peer)
		m.Counter("peer_sent_bytes_total", t.sent.Load(), "peer", peer)
		m.Counter("peer_received_bytes_total", t.received.Load(), "peer", peer)
	}
}
