package reassignment

import (
	"slices"

	"github.com/quorate/quorate/core/cluster/balance"
	"github.com/quorate/quorate/core/cluster/settings"
)

// The internal topics grow with the cluster, so they have to shrink with it too. Otherwise a node that has joined a small
// cluster could not be drained again.

// remaining counts the brokers that take replicas after the drain. Those that are down count: they may return.
func (d drain) remaining(s *status) (n int) {
	for _, b := range s.brokers {
		if !b.Cordoned && !slices.Contains(d, b.ID) {
			n++
		}
	}
	return n
}

// shrinkInternal takes those replicas of internal topics out of partitions for which no broker would remain, unless a
// setting fixes their number. It returns that as moves.
func (d draining) shrinkInternal(s *snapshot, partitions []balance.Partition) map[key]balance.Move {
	moves, room := map[key]balance.Move{}, d.remaining(&s.status)
	for n, p := range partitions {
		internal, isInternal := settings.FindInternalTopic(p.Topic)
		if !isInternal || p.Pinned || d.factors[internal.FactorSetting] > room {
			continue
		}
		kept := p.Replicas
		for _, id := range d.drain {
			if len(kept) > room {
				kept = without(kept, []int32{id})
			}
		}
		if len(kept) < len(p.Replicas) {
			moves[key{p.Topic, p.Number}] = balance.Move{Topic: p.Topic, Partition: p.Number, From: p.Replicas, To: kept}
			partitions[n].Replicas = kept
		}
	}
	return moves
}

// combine returns one move for each partition that has a first move, a second one, or both.
func combine(first map[key]balance.Move, second []balance.Move) (moves []balance.Move) {
	for _, m := range second {
		k := key{m.Topic, m.Partition}
		if earlier, ok := first[k]; ok {
			m.From = earlier.From
		}
		first[k] = m
	}
	for _, k := range sortedKeys(first) {
		moves = append(moves, first[k])
	}
	return moves
}
