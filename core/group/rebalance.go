package group

import (
	"time"

	"github.com/quorate/quorate/core/coordinator"
	"github.com/quorate/quorate/protocol"
)

// rebalance starts a rebalance, or completes the current one if all members have joined.
func (m *machine) rebalance(t *coordinator.Turn, g *group) {
	if g.state == preparing {
		m.completeIfJoined(t, g)
		return
	}
	m.prepare(t, g)
}

// prepare begins a rebalance: members are told to rejoin within the longest
// timeout that any of them requested. A group that was empty waits for more
// members instead, so that it does not rebalance for each newcomer.
func (m *machine) prepare(t *coordinator.Turn, g *group) {
	if g.state == completing {
		m.abandonSync(t.Now, g, protocol.RebalanceInProgress)
	}
	if g.syncing != nil {
		g.syncing.Stop()
	}
	if g.rebalance == nil {
		g.rebalance = m.timers.New(g.id, func(t *coordinator.Turn) { m.rebalanceTimeout(t, g) })
	}
	g.become(preparing)
	if g.previous == empty {
		g.extend, g.extension = false, max(g.rebalanceTimeout()-m.cfg.InitialRebalanceDelay, 0)
		g.rebalance.Set(t.Now.Add(m.cfg.InitialRebalanceDelay))
		return
	}
	m.log.Info("a group is rebalancing", "group", g.id, "generation", g.generation, "members", len(g.members))
	if g.allJoined() {
		m.complete(t, g)
		return
	}
	g.rebalance.Set(t.Now.Add(g.rebalanceTimeout()))
}

// abandonSync answers the members that are waiting for an assignment that will not come.
func (m *machine) abandonSync(now time.Time, g *group, code protocol.ErrorCode) {
	for _, mem := range g.members {
		mem.assignment = nil
		if mem.sync != nil {
			mem.failSync(code)
			m.touch(now, g, mem)
		}
	}
}

// rebalanceTimeout ends the wait for members, unless it is the first rebalance and a member has
// joined in the meantime.
func (m *machine) rebalanceTimeout(t *coordinator.Turn, g *group) {
	if g.state != preparing {
		return
	}
	if g.previous == empty && g.extend && g.extension > 0 {
		delay := min(m.cfg.InitialRebalanceDelay, g.extension)
		g.extend, g.extension = false, g.extension-delay
		g.rebalance.Set(t.Now.Add(delay))
		return
	}
	m.complete(t, g)
}

// completeIfJoined ends the rebalance if all members have joined. The first rebalance always waits
// for its full delay.
func (m *machine) completeIfJoined(t *coordinator.Turn, g *group) {
	if g.previous != empty && g.allJoined() {
		m.complete(t, g)
	}
}

// complete ends the wait for members. Members that did not rejoin are removed, and the rest begin
// the next generation. Static members stay even if they did not rejoin.
func (m *machine) complete(t *coordinator.Turn, g *group) {
	g.rebalance.Stop()
	for _, mem := range g.inOrder() {
		if mem.join == nil && mem.instance == nil {
			m.log.Info("a member did not rejoin in time", "group", g.id, "member", mem.id)
			g.drop(mem, protocol.UnknownMemberID)
		}
	}
	if len(g.members) == 0 {
		m.becomeEmpty(t, g)
		return
	}
	if !g.elect() {
		g.rebalance.Set(t.Now.Add(g.rebalanceTimeout()))
		return
	}
	g.generation++
	g.protocol = g.choose()
	g.become(completing)
	m.log.Info("a group has a new generation", "group", g.id, "generation", g.generation, "members", len(g.members), "protocol", g.protocol)
	m.awaitSync(t.Now, g)
	m.answerJoins(t.Now, g)
}

func (m *machine) answerJoins(now time.Time, g *group) {
	for _, mem := range g.inOrder() {
		mem.fresh = false
		if mem.join != nil {
			mem.join.to.Send(mem.join.current(g, mem, mem.id == g.leader))
			mem.join = nil
		}
		m.touch(now, g, mem)
	}
}

// awaitSync gives every member one rebalance timeout to fetch its
// assignment.
func (m *machine) awaitSync(now time.Time, g *group) {
	clear(g.unsynced)
	for id := range g.members {
		g.unsynced[id] = struct{}{}
	}
	if g.syncing == nil {
		g.syncing = m.timers.New(g.id, func(t *coordinator.Turn) { m.syncTimeout(t, g) })
	}
	g.syncing.Set(now.Add(g.rebalanceTimeout()))
}

// syncTimeout removes the members that did not fetch their assignment.
func (m *machine) syncTimeout(t *coordinator.Turn, g *group) {
	if g.state != completing && g.state != stable || len(g.unsynced) == 0 {
		return
	}
	for _, mem := range g.inOrder() {
		if _, owes := g.unsynced[mem.id]; owes {
			m.log.Info("a member did not fetch its assignment in time", "group", g.id, "member", mem.id)
			g.drop(mem, protocol.UnknownMemberID)
		}
	}
	m.prepare(t, g)
}

// emptyRetry is the pause before the record of an empty group is written again.
const emptyRetry = time.Second

// becomeEmpty begins a generation without members. The in-memory state does not wait for the log
// here. No member is left to observe a difference, and after a failover any members still in the
// log simply time out again.
func (m *machine) becomeEmpty(t *coordinator.Turn, g *group) {
	g.generation++
	g.protocol, g.leader = "", ""
	g.become(empty)
	m.log.Info("a group has become empty", "group", g.id, "generation", g.generation)
	m.writeEmpty(t, g)
}

func (m *machine) writeEmpty(t *coordinator.Turn, g *group) {
	v := g.record(t.Now, nil)
	t.Write(groupKey(g.id), v.AppendTo(nil))
	t.OnApplied(func(err error) {
		if err == nil {
			return
		}
		again := m.timers.New(g.id, func(t *coordinator.Turn) {
			if m.groups[g.id] == g && g.state == empty && g.consumer == nil {
				m.writeEmpty(t, g)
			}
		})
		again.Set(t.Now.Add(emptyRetry))
	})
}
