package controller

import (
	"math/rand/v2"
	"slices"

	planner "github.com/quorate/quorate/core/cluster/balance"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// placer chooses the brokers of new partitions.
type placer struct {
	delta    *metadata.Delta
	backends *backendCheck
	// random chooses where placement begins. The choice is in the records.
	random *rand.Rand
}

// assignment returns the function that gives each new partition of a topic its replicas.
func (p *placer) assignment(config metadata.TopicConfig, factor int) (func(partition int) []int32, error) {
	place := newPlacement(p.delta, p.random)
	if err := place.check(factor); err != nil {
		return nil, err
	}
	// A topic that does not qualify needs no group, so it is spread as widely as any other.
	backend := p.delta.BackendFor(config.Replication(), nil)
	if backend != metadata.InSyncReplicas && metadata.CheckReplicas(factor, config.MinISR()) == nil {
		if sets := p.replicaSets(place.alive, backend, factor); len(sets) > 0 {
			start := p.random.IntN(len(sets))
			return func(partition int) []int32 { return slices.Clone(sets[(start+partition)%len(sets)]) }, nil
		}
	}
	return func(partition int) []int32 { return place.replicas(partition, factor) }, nil
}

// replicaSets returns the few replica sets over which a consensus topic is spread, because each costs its brokers a
// group. They are those that `quorate cluster rebalance` aims at. It returns none if too few brokers are available.
func (p *placer) replicaSets(available []*metadata.Broker, backend string, factor int) [][]int32 {
	var brokers []planner.Broker
	able := map[int32]bool{}
	for _, b := range available {
		able[b.ID] = p.backends.checkOffer(b, backend) == nil
		brokers = append(brokers, planner.Broker{ID: b.ID, Rack: b.Rack, Accepts: able[b.ID]})
	}
	var inUse []planner.Set
	room := groupRoom{delta: p.delta, backend: backend, groups: map[int32]int32{}}
	for l := range p.delta.Loglets() {
		inUse = append(inUse, planner.Set{Replicas: l.Brokers(), Partitions: l.Partitions})
		if l.Backend == backend {
			room.add(l.Brokers())
		}
	}
	// A set for which a broker has no room is replaced by one that already has its group.
	ideal := planner.Sets(brokers, factor, inUse)
	var sets [][]int32
	for _, set := range ideal {
		if room.take(set) {
			sets = append(sets, set)
			continue
		}
		for _, s := range inUse {
			_, open := p.delta.OpenLoglet(backend, s.Replicas)
			if open && len(s.Replicas) == factor && s.Replicas[0] == set[0] && len(filter(s.Replicas, able)) == factor {
				sets = append(sets, s.Replicas)
				break
			}
		}
	}
	if len(sets) == 0 {
		return ideal // the partitions wait on in-sync replicas, and say why
	}
	return sets
}

// groupRoom counts the groups of one backend on each broker.
type groupRoom struct {
	delta   *metadata.Delta
	backend string
	groups  map[int32]int32
}

func (g groupRoom) add(brokers []int32) {
	for _, id := range brokers {
		g.groups[id]++
	}
}

// take reports whether a replica set has its group or can get one, which it then counts.
func (g groupRoom) take(set []int32) bool {
	if _, ok := g.delta.OpenLoglet(g.backend, set); ok {
		return true
	}
	for _, id := range set {
		if offer, known := g.delta.Offer(id, g.backend); known && g.groups[id] >= offer.MaxGroups {
			return false
		}
	}
	g.add(set)
	return true
}
