package share

import (
	"context"
	"log/slog"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/core/cluster/logratelimit"
	"github.com/quorate/quorate/protocol"
)

// Manager holds the share sessions of a broker, and the queues that they use.
type Manager struct {
	cfg      Config
	replicas Replicas
	store    Store
	log      *slog.Logger
	metrics  *metrics
	quiet    logratelimit.Limiter

	stopping context.Context // ends the writers and couriers
	stop     context.CancelFunc
	writers  sync.WaitGroup

	mu       sync.Mutex
	groups   map[string]*group
	sessions map[sessionKey]*session
	entries  int // partitions in all sessions
}

// New returns a manager without sessions. reg may be nil.
func New(cfg Config, replicas Replicas, store Store, log *slog.Logger, reg prometheus.Registerer) *Manager {
	m := &Manager{
		cfg: cfg, replicas: replicas, store: store, log: log.With("component", "share"), metrics: newMetrics(reg),
		groups: map[string]*group{}, sessions: map[sessionKey]*session{},
	}
	m.stopping, m.stop = context.WithCancel(context.Background())
	return m
}

// Run waits until ctx ends, and then stops storing progress. Changes that were answered are stored already.
func (m *Manager) Run(ctx context.Context) error {
	<-ctx.Done()
	m.mu.Lock()
	m.stop()
	m.mu.Unlock()
	m.writers.Wait()
	return nil
}

// start runs a group's writer or one of its couriers, unless the manager has stopped.
func (m *Manager) start(g *group, write func(context.Context)) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.stopping.Err() != nil {
		return false
	}
	g.uses++
	m.writers.Go(func() {
		write(m.stopping)
		m.mu.Lock()
		defer m.mu.Unlock()
		m.leave(g)
	})
	return true
}

// enter begins one use of a group. The caller holds mu.
func (m *Manager) enter(id string) *group {
	g := m.groups[id]
	if g == nil {
		g = newGroup(m, id)
		m.groups[id] = g
	}
	g.uses++
	return g
}

// leave ends one use of a group. The caller holds mu.
func (m *Manager) leave(g *group) {
	g.uses--
	if g.uses == 0 && m.groups[g.id] == g {
		delete(m.groups, g.id)
	}
}

// find returns a member's session, and opens one if asked to.
func (m *Manager) find(key sessionKey, open bool) (*session, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if s := m.sessions[key]; s != nil {
		s.interrupt()
		return s, nil
	}
	if !open {
		return nil, protocol.Errorf(protocol.ShareSessionNotFound, "the member has no share session on this broker")
	}
	if limit := m.cfg.MaxSessions; len(m.sessions) >= limit {
		return nil, protocol.Errorf(protocol.ShareSessionLimitReached, "this broker has %d share sessions; see group.share.max.share.sessions", limit)
	}
	s := newSession(m.enter(key.group), key.member)
	m.sessions[key] = s
	m.metrics.sessions.Inc()
	return s, nil
}

func (m *Manager) forget(s *session) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.sessions, sessionKey{s.group.id, s.member})
	m.metrics.sessions.Dec()
	m.leave(s.group)
}

// maxEntries bounds the partitions in all sessions, including those that do not exist.
const maxEntries = 1 << 20

// reserve changes the number of partitions in all sessions.
func (m *Manager) reserve(entries int) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if entries > 0 && m.entries+entries > maxEntries {
		return protocol.Errorf(protocol.ShareSessionLimitReached, "the share sessions of this broker would have more than %d partitions", maxEntries)
	}
	m.entries += entries
	return nil
}

// Settings returns the current settings of a group.
func (m *Manager) Settings(group string) Settings { return m.cfg.Settings(group) }
