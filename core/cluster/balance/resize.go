package balance

import (
	"fmt"
	"slices"
)

// Resize returns the moves that give partitions the number of replicas that factor returns for them. It adds and removes
// replicas by the goals of Rebalance, and moves none. It leaves out pinned partitions.
//
// It first removes the replicas that lag, then those on brokers that accept none, and the preferred leader last. Grouped
// partitions that share their replicas get the same new ones.
func Resize(brokers []Broker, partitions []Partition, factor func(Partition) int) (moves []Move, err error) {
	l := newLayout(brokers, partitions)
	sets := map[string][]int{} // the new replicas of grouped partitions, by their old ones
	for n, given := range partitions {
		p, want := &l.parts[n], factor(given)
		if given.Pinned || want == len(given.Replicas) {
			continue
		}
		l.count(p, -1)
		set := fmt.Sprintf("%x %d %v", SetKey(given.Replicas), want, given.Lagging)
		if shared, ok := sets[set]; ok && given.Grouped {
			p.replicas = shared
		}
		for len(p.replicas) < want {
			b := l.bestPlace(p.topic, p.replicas)
			if b < 0 {
				return nil, fmt.Errorf("only %d of the brokers could hold %s-%d", len(p.replicas), given.Topic, given.Number)
			}
			p.replicas = append(p.replicas, b)
		}
		for len(p.replicas) > want {
			at := slices.Index(p.replicas, l.leastUseful(p, given.Lagging))
			p.replicas = slices.Delete(p.replicas, at, at+1)
		}
		if given.Grouped {
			sets[set] = p.replicas
		}
		l.count(p, 1)
		moves = append(moves, Move{Topic: given.Topic, Partition: given.Number, From: given.Replicas, To: l.idsOf(p)})
	}
	return moves, nil
}

// leastUseful returns the broker whose replica a partition should lose first.
func (l *layout) leastUseful(p *part, lagging []int32) int {
	use := func(b int) int {
		switch {
		case slices.Contains(lagging, l.ids[b]):
			return 0
		case !l.accepts[b]:
			return 1
		case isFollower(p, b):
			return 2
		}
		return 3
	}
	crowding := l.byCrowding(p.topic, p.replicas)
	return slices.MinFunc(p.replicas, func(a, b int) int {
		if use(a) != use(b) {
			return use(a) - use(b)
		}
		return crowding(b, a)
	})
}
