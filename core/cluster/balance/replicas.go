package balance

import (
	"cmp"
	"slices"
)

// spreadReplicas works on racks, topics and totals, and reports whether it changed anything.
func (l *layout) spreadReplicas() (changed bool) {
	for n := range l.parts {
		for p := &l.parts[n]; !p.pinned && l.repairRack(p); {
			changed = true
		}
	}
	for _, level := range []func(filter) bool{l.levelTopics, l.levelTotals} {
		changed = level(isNew) || changed
		changed = level(anyPartition) || changed
	}
	return changed
}

// inRack counts the replicas that are in a broker's rack.
func (l *layout) inRack(replicas []int, broker int) (n int) {
	for _, b := range replicas {
		if l.racks[b] == l.racks[broker] {
			n++
		}
	}
	return n
}

// mayMove reports whether a replica can move without making the spread over racks worse.
func (l *layout) mayMove(p *part, from, to int) bool {
	return !p.on(to) && (l.racks[from] == l.racks[to] || l.inRack(p.replicas, to) < l.inRack(p.replicas, from))
}

// mayMoveEvenly is like mayMove, but also keeps the topic's spread.
func (l *layout) mayMoveEvenly(p *part, from, to int) bool {
	return l.replicas.keepsTopicEven(p.topic, from, to) && l.mayMove(p, from, to)
}

// byCrowding orders brokers by how much they and their racks hold of a partition, its topic, and all topics.
func (l *layout) byCrowding(topic int, replicas []int) func(a, b int) int {
	counts, total := l.replicas.of(topic), l.replicas.total
	return func(a, b int) int {
		return cmp.Or(cmp.Compare(l.inRack(replicas, a), l.inRack(replicas, b)), cmp.Compare(counts[a], counts[b]), cmp.Compare(total[a], total[b]))
	}
}

// bestPlace returns the broker that should get a partition's next replica beside these, or -1 if there is none.
func (l *layout) bestPlace(topic int, replicas []int) int {
	best, compare := -1, l.byCrowding(topic, replicas)
	for _, b := range l.open {
		if !slices.Contains(replicas, b) && (best < 0 || compare(b, best) < 0) {
			best = b
		}
	}
	return best
}

// repairRack moves one replica out of a rack that has at least two more than another, and reports whether it did.
func (l *layout) repairRack(p *part) bool {
	from, compare := -1, l.byCrowding(p.topic, p.replicas)
	for _, b := range p.replicas {
		if l.accepts[b] && (!p.anchored || isFollower(p, b)) && (from < 0 || compare(b, from) >= 0) {
			from = b
		}
	}
	if from < 0 {
		return false
	}
	crowd := l.inRack(p.replicas, from)
	if !slices.ContainsFunc(l.open, func(b int) bool { return crowd-l.inRack(p.replicas, b) >= 2 && !p.on(b) }) {
		return false
	}
	l.move(p, from, l.bestPlace(p.topic, p.replicas))
	return true
}

// evacuate replaces the replicas on the brokers that leave, and returns for how many it found no place.
func (l *layout) evacuate(p *part, leaves func(broker int) bool) (homeless int) {
	for _, from := range p.home {
		if !leaves(from) {
			continue
		}
		if to := l.bestPlace(p.topic, slices.DeleteFunc(slices.Clone(p.replicas), leaves)); to >= 0 {
			l.move(p, from, to)
		} else {
			homeless++
		}
	}
	return homeless
}

func (l *layout) levelTopics(selects filter) bool {
	return l.levelEachTopic(l.newPool(l.mayMove, l.move), &l.replicas, selects)
}

func (l *layout) levelTotals(selects filter) bool {
	o := l.newPool(l.mayMoveEvenly, l.move)
	o.fill(selects, l.topics...)
	return o.level(l.replicas.total, l.leaders.total)
}

// levelEachTopic evens out one topic after another. The totals decide which brokers get a topic's remainder.
func (l *layout) levelEachTopic(o *pool, t *tally, selects filter) (changed bool) {
	for topic, parts := range l.topics {
		if l.isUneven(t.of(topic)) {
			o.fill(selects, parts)
			changed = o.level(t.of(topic), t.total) || changed
		}
	}
	return changed
}

func (l *layout) isUneven(load []int32) bool {
	if len(l.open) == 0 {
		return false
	}
	low, high := load[l.open[0]], load[l.open[0]]
	for _, b := range l.open {
		low, high = min(low, load[b]), max(high, load[b])
	}
	return high-low >= 2
}
