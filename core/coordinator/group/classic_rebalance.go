package group

import (
	"time"

	"github.com/quorate/quorate/core/coordinator"
	"github.com/quorate/quorate/protocol"
)

// rebalance starts a rebalance, or completes the current one if all members have joined.
func (g *classicGroup) rebalance(t *coordinator.Turn) {
	if g.state == preparing {
		g.completeIfJoined(t)
		return
	}
	g.prepare(t)
}

// prepare begins a rebalance: members are told to rejoin within the longest
// timeout that any of them requested. A group that was empty waits for more
// members instead, so that it does not rebalance for each newcomer.
func (g *classicGroup) prepare(t *coordinator.Turn) {
	if g.state == completing {
		g.abandonSync(t.Now, protocol.RebalanceInProgress)
	}
	g.syncDeadline.Stop()
	g.become(preparing)
	if g.previous == empty {
		g.extend, g.extension = false, max(g.rebalanceTimeout()-g.cfg.InitialRebalanceDelay, 0)
		g.joinDeadline.Set(t.Now.Add(g.cfg.InitialRebalanceDelay))
		return
	}
	g.log.Info("a group is rebalancing", "group", g.id, "generation", g.generation, "members", len(g.members))
	if g.allJoined() {
		g.complete(t)
		return
	}
	g.joinDeadline.Set(t.Now.Add(g.rebalanceTimeout()))
}

// abandonSync answers the members that are waiting for an assignment that will not come.
func (g *classicGroup) abandonSync(now time.Time, code protocol.ErrorCode) {
	for _, mem := range g.members {
		mem.assignment = nil
		if mem.sync != nil {
			mem.failSync(code)
			g.touch(now, mem)
		}
	}
}

// joinTimeout ends the wait for members, unless it is the first rebalance and a member has
// joined in the meantime.
func (g *classicGroup) joinTimeout(t *coordinator.Turn) {
	if g.state != preparing {
		return
	}
	if g.previous == empty && g.extend && g.extension > 0 {
		delay := min(g.cfg.InitialRebalanceDelay, g.extension)
		g.extend, g.extension = false, g.extension-delay
		g.joinDeadline.Set(t.Now.Add(delay))
		return
	}
	g.complete(t)
}

// completeIfJoined ends the rebalance if all members have joined. The first rebalance always waits
// for its full delay.
func (g *classicGroup) completeIfJoined(t *coordinator.Turn) {
	if g.previous != empty && g.allJoined() {
		g.complete(t)
	}
}

// complete ends the wait for members. Members that did not rejoin are removed, and the rest begin
// the next generation. Static members stay even if they did not rejoin.
func (g *classicGroup) complete(t *coordinator.Turn) {
	g.joinDeadline.Stop()
	for _, mem := range g.inOrder() {
		if mem.join == nil && mem.instance == nil {
			g.log.Info("a member did not rejoin in time", "group", g.id, "member", mem.id)
			g.drop(mem, protocol.UnknownMemberID)
		}
	}
	if len(g.members) == 0 {
		g.becomeEmpty(t)
		return
	}
	if !g.elect() {
		g.joinDeadline.Set(t.Now.Add(g.rebalanceTimeout()))
		return
	}
	g.generation++
	g.protocol = g.choose()
	g.become(completing)
	g.log.Info("a group has a new generation", "group", g.id, "generation", g.generation, "members", len(g.members), "protocol", g.protocol)
	g.awaitSync(t.Now)
	g.answerJoins(t.Now)
}

func (g *classicGroup) answerJoins(now time.Time) {
	for _, mem := range g.inOrder() {
		mem.fresh = false
		if mem.join != nil {
			mem.join.to.Send(mem.join.current(g, mem, mem.id == g.leader))
			mem.join = nil
		}
		g.touch(now, mem)
	}
}

// awaitSync gives every member one rebalance timeout to fetch its
// assignment.
func (g *classicGroup) awaitSync(now time.Time) {
	clear(g.unsynced)
	for id := range g.members {
		g.unsynced[id] = struct{}{}
	}
	g.syncDeadline.Set(now.Add(g.rebalanceTimeout()))
}

// syncTimeout removes the members that did not fetch their assignment.
func (g *classicGroup) syncTimeout(t *coordinator.Turn) {
	if g.state != completing && g.state != stable || len(g.unsynced) == 0 {
		return
	}
	for _, mem := range g.inOrder() {
		if _, owes := g.unsynced[mem.id]; owes {
			g.log.Info("a member did not fetch its assignment in time", "group", g.id, "member", mem.id)
			g.drop(mem, protocol.UnknownMemberID)
		}
	}
	g.prepare(t)
}

// becomeEmpty begins a generation without members. The in-memory state does not wait for the log
// here. No member is left to observe a difference, and after a failover any members still in the
// log simply time out again.
func (g *classicGroup) becomeEmpty(t *coordinator.Turn) {
	g.generation++
	g.protocol, g.leader = "", ""
	g.become(empty)
	g.log.Info("a group has become empty", "group", g.id, "generation", g.generation)
	g.writeEmpty(t)
}

// writeEmpty records an empty generation, unless the group has moved on, was dropped, or has lost
// its id to another kind.
func (g *classicGroup) writeEmpty(t *coordinator.Turn) {
	if g.state != empty || g.groups.find(g.id) != g {
		return
	}
	v := g.record(t.Date, nil)
	t.Write(classicKey(g.id), v.AppendTo(nil))
	t.OnApplied(func(err error) {
		if err != nil {
			g.timers.New(g.id, g.writeEmpty).Set(t.Now.Add(writeRetry))
		}
	})
}
