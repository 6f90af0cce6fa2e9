package group

import (
	"log/slog"
	"time"

	"github.com/quorate/quorate/core/coordinator"
	"github.com/quorate/quorate/protocol"
)

// machine holds the groups of one partition of __consumer_offsets. Its files are named after the
// operations on a group; record.go has the stored format.
type machine struct {
	cfg    Config
	images Images
	timers *coordinator.Timers
	log    *slog.Logger

	groups  map[string]*group
	pending pendingOffsets
	sweep   *coordinator.Timer // looks for offsets that are no longer needed
}

func newMachine(cfg Config, images Images, timers *coordinator.Timers, log *slog.Logger) *machine {
	m := &machine{cfg: cfg, images: images, timers: timers, log: log, groups: map[string]*group{}, pending: newPendingOffsets()}
	m.sweep = timers.New("", m.sweepOffsets)
	return m
}

// Start gives every member a fresh session: the time of its last heartbeat is not in the
// log.
func (m *machine) Start(t *coordinator.Turn) {
	for _, g := range m.groups {
		for _, mem := range g.members {
			m.touch(t.Now, g, mem)
		}
		if g.consumer != nil {
			m.watchAll(t.Now, g)
		}
	}
	first := m.cfg.OffsetsRetentionCheckInterval
	if len(m.pending.orphans(m.images.Current())) > 0 { // their topic was deleted while no coordinator served
		first = 0
	}
	m.sweep.Set(t.Now.Add(first))
}

// Stop answers all requests that are waiting for a rebalance.
func (m *machine) Stop(err error) {
	code := protocol.CodeOf(err)
	for _, g := range m.groups {
		for _, mem := range g.members {
			mem.failJoin(code)
			mem.failSync(code)
		}
	}
}

// open returns a group, creating it if necessary.
func (m *machine) open(id string) *group {
	g := m.groups[id]
	if g == nil {
		g = newGroup(id)
		m.groups[id] = g
	}
	return g
}

// openWithinLimit is like open, but for client requests: it enforces MaxGroups.
func (m *machine) openWithinLimit(id string) (*group, protocol.ErrorCode) {
	if m.groups[id] == nil && len(m.groups) >= m.cfg.MaxGroups {
		m.log.Warn("refusing a new group: this partition has reached its limit", "group", id, "max_groups", m.cfg.MaxGroups)
		return nil, protocol.CoordinatorNotAvailable
	}
	return m.open(id), protocol.None
}

// forgetUnused drops a group that has no state left.
func (m *machine) forgetUnused(g *group) {
	if !g.unused() || m.groups[g.id] != g {
		return
	}
	g.become(dead)
	delete(m.groups, g.id)
	for _, timer := range []*coordinator.Timer{g.rebalance, g.syncing} {
		if timer != nil {
			timer.Stop()
		}
	}
}

// touch restarts the member's session.
func (m *machine) touch(now time.Time, g *group, mem *member) {
	m.touchFor(now, g, mem, mem.sessionTimeout)
}

func (m *machine) touchFor(now time.Time, g *group, mem *member, session time.Duration) {
	if mem.session == nil {
		mem.session = m.timers.New(g.id, func(t *coordinator.Turn) { m.expireSession(t, g, mem) })
	}
	mem.session.Set(now.Add(session))
}

// expireSession removes a silent member. A member that is waiting for the coordinator's response is
// exempt, unless it is new.
func (m *machine) expireSession(t *coordinator.Turn, g *group, mem *member) {
	if g.members[mem.id] != mem || !mem.fresh && (mem.join != nil || mem.sync != nil) {
		return
	}
	m.log.Info("a member's session has expired", "group", g.id, "member", mem.id)
	g.drop(mem, protocol.UnknownMemberID)
	m.afterLeaving(t, g)
}

// afterLeaving moves the group on after members have left.
func (m *machine) afterLeaving(t *coordinator.Turn, g *group) {
	switch g.state {
	case stable, completing:
		m.prepare(t, g)
	case preparing:
		m.completeIfJoined(t, g)
	case empty, dead:
	}
	m.forgetUnused(g)
}
