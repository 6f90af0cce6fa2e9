package balance

import "slices"

func isLeader(p *part, broker int) bool { return p.replicas[0] == broker }

func isFollower(p *part, broker int) bool { return p.replicas[0] != broker }

// spreadLeaders reorders the replicas of the selected partitions, and reports whether that was an improvement.
// Levelling the totals can undo the levelling of a topic, so the result is kept only if it is better as a whole.
func (l *layout) spreadLeaders(selects filter) bool {
	before, unevenness := make([]int, len(l.parts)), l.leaders.unevenness()
	for n := range l.parts {
		before[n] = l.parts[n].replicas[0]
	}
	led := func(p *part, b int) bool { return isLeader(p, b) && selects(p, b) }
	mayLead := func(p *part, _, to int) bool { return p.on(to) }
	mayLeadEvenly := func(p *part, from, to int) bool { return p.on(to) && l.leaders.keepsTopicEven(p.topic, from, to) }

	l.levelEachTopic(l.newPool(mayLead, l.lead), &l.leaders, led)
	for _, o := range []*pool{l.newPool(mayLeadEvenly, l.lead), l.newPool(mayLead, l.lead)} {
		o.fill(led, l.topics...)
		o.level(l.leaders.total, l.replicas.total)
	}
	if slices.Compare(l.leaders.unevenness(), unevenness) < 0 {
		return true
	}
	for n, leader := range before {
		if p := &l.parts[n]; p.replicas[0] != leader {
			l.lead(p, p.replicas[0], leader)
		}
	}
	return false
}

// tradeLeaders evens out the leaderships that reordering cannot, as when one broker holds all partitions that have a
// single replica. It moves a leader, and a follower the other way if the replicas' totals require it. It reports
// whether it changed anything.
func (l *layout) tradeLeaders() (changed bool) {
	leaders, followers := l.newPool(l.mayMoveEvenly, l.move), l.newPool(l.mayMoveEvenly, l.move)
	leaders.fill(isLeader, l.topics...)
	followers.fill(isFollower, l.topics...)
	total := l.replicas.total
	for {
		leaders.sort(l.leaders.total, total)
		from, to, found := leaders.unevenPair(l.leaders.total, func(from, to int) bool {
			return leaders.find(from, to) && (total[from] > total[to] || followers.find(to, from))
		})
		if !found {
			return changed
		}
		if total[from] <= total[to] {
			followers.shift(to, from)
		}
		leaders.shift(from, to)
		changed = true
	}
}
