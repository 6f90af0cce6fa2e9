package balance

import (
	"cmp"
	"encoding/binary"
	"maps"
	"slices"
)

// Set is a preferred leader and its followers, with the number of grouped partitions that they hold.
type Set struct {
	Replicas   []int32 // the preferred leader first
	Partitions int
}

// SetKey returns a value that is equal for the same preferred leader and the same followers in any order.
func SetKey(replicas []int32) string {
	sorted := slices.Clone(replicas)
	slices.Sort(sorted[1:])
	key := make([]byte, 0, 4*len(sorted))
	for _, id := range sorted {
		key = binary.BigEndian.AppendUint32(key, uint32(id))
	}
	return string(key)
}

// Sets returns the replica sets for new grouped partitions: one for each broker that accepts replicas, which leads it.
// Each is spread over the racks, and the brokers are in equal numbers of them as far as the racks allow. So a broker is
// in about factor sets, however large the cluster is. Sets keeps what it can of the sets in use.
//
// It returns nil if fewer than factor brokers accept replicas.
func Sets(brokers []Broker, factor int, inUse []Set) [][]int32 {
	open := accepting(brokers)
	if len(open) < factor {
		return nil
	}
	usable := map[int32][]Set{}
	for _, s := range inUse {
		if len(s.Replicas) == factor && allIn(open, s.Replicas) {
			usable[s.Replicas[0]] = append(usable[s.Replicas[0]], s)
		}
	}
	var seeds []Partition
	for _, b := range brokers {
		if b.Accepts {
			seeds = append(seeds, Partition{Replicas: busiest(b.ID, usable[b.ID])})
		}
	}
	return complete(brokers, factor, seeds)
}

func accepting(brokers []Broker) map[int32]bool {
	open := map[int32]bool{}
	for _, b := range brokers {
		if b.Accepts {
			open[b.ID] = true
		}
	}
	return open
}

func allIn(set map[int32]bool, ids []int32) bool {
	return !slices.ContainsFunc(ids, func(id int32) bool { return !set[id] })
}

// busiest returns the replicas that hold the most partitions among a leader's sets, or only the leader if it has none.
func busiest(leader int32, sets []Set) []int32 {
	best, bestKey, totals := []int32{leader}, "", map[string]int{}
	for _, s := range sets {
		totals[SetKey(s.Replicas)] += s.Partitions
	}
	for _, s := range sets {
		if key := SetKey(s.Replicas); bestKey == "" || cmp.Or(cmp.Compare(totals[key], totals[bestKey]), cmp.Compare(bestKey, key)) > 0 {
			best, bestKey = s.Replicas, key
		}
	}
	return best
}

// complete gives followers to the seeds that have only a leader, and then spreads the followers of all. It moves the
// new followers first, because that copies nothing.
func complete(brokers []Broker, factor int, seeds []Partition) [][]int32 {
	l := newLayout(brokers, seeds)
	for n := range l.parts {
		p := &l.parts[n]
		p.anchored = true
		for len(p.replicas) < factor {
			b := l.bestPlace(p.topic, p.replicas)
			p.replicas = append(p.replicas, b)
			l.replicas.add(p.topic, b, 1)
		}
		for !p.pinned && l.repairRack(p) {
		}
	}
	l.levelTopics(func(p *part, b int) bool { return isFollower(p, b) && isNew(p, b) })
	l.levelTopics(isFollower)
	sets := make([][]int32, len(l.parts))
	for n := range l.parts {
		sets[n] = l.idsOf(&l.parts[n])
	}
	return sets
}

// gather returns the replicas that grouped partitions should have, by their index. It leaves out the partitions that
// are pinned, or have a replica on a broker that accepts none.
func gather(brokers []Broker, partitions []Partition) map[int][]int32 {
	byFactor := map[int][]int{}
	for n, p := range partitions {
		if p.Grouped {
			byFactor[len(p.Replicas)] = append(byFactor[len(p.Replicas)], n)
		}
	}
	targets := map[int][]int32{}
	for factor, indexes := range byFactor {
		alike := make([]Partition, len(indexes))
		for i, n := range indexes {
			alike[i] = partitions[n]
		}
		for i, replicas := range gatherAlike(brokers, factor, alike) {
			targets[indexes[i]] = replicas
		}
	}
	return targets
}

// gatherAlike is gather for partitions of one replication factor. It spreads their leaders, and gives each leader one
// set of followers.
func gatherAlike(brokers []Broker, factor int, partitions []Partition) map[int][]int32 {
	open := accepting(brokers)
	heads := make([]Partition, len(partitions))
	for n, p := range partitions {
		heads[n] = Partition{Topic: p.Topic, Replicas: p.Replicas[:1], Pinned: p.Pinned || !allIn(open, p.Replicas)}
	}
	l := newLayout(brokers, heads)
	for l.spreadReplicas() {
	}
	leaderOf := func(n int) int32 { return l.ids[l.parts[n].replicas[0]] }

	movable, pinned := map[int32][]Set{}, map[int32][]Set{}
	for n, p := range partitions {
		leader := leaderOf(n)
		switch at := slices.Index(p.Replicas, leader); {
		case heads[n].Pinned:
			pinned[leader] = append(pinned[leader], Set{p.Replicas, 1})
		case at >= 0:
			led := slices.Clone(p.Replicas)
			led[0], led[at] = leader, led[0]
			movable[leader] = append(movable[leader], Set{led, 1})
		case movable[leader] == nil:
			movable[leader] = []Set{}
		}
	}
	var seeds []Partition
	for _, leader := range slices.Sorted(maps.Keys(movable)) {
		seeds = append(seeds, Partition{Replicas: busiest(leader, movable[leader])})
	}
	for _, leader := range slices.Sorted(maps.Keys(pinned)) {
		if movable[leader] == nil { // it still counts as load
			seeds = append(seeds, Partition{Replicas: busiest(leader, pinned[leader]), Pinned: true})
		}
	}
	byLeader, targets := map[int32][]int32{}, map[int][]int32{}
	for _, set := range complete(brokers, factor, seeds) {
		byLeader[set[0]] = set
	}
	for n := range partitions {
		if !heads[n].Pinned {
			targets[n] = byLeader[leaderOf(n)]
		}
	}
	return targets
}

// drainSets is like gather, but only takes the sets off the drained brokers, each as a whole.
func drainSets(brokers []Broker, partitions []Partition, drained []int32) (map[int][]int32, error) {
	type identity struct {
		key    string
		pinned bool
	}
	var (
		numbers = numbering[identity]{}
		sets    []Partition
		holds   [][]int // the partitions of each set
	)
	for n, p := range partitions {
		if !p.Grouped {
			continue
		}
		s := numbers.of(identity{SetKey(p.Replicas), p.Pinned})
		if s == len(sets) {
			sets, holds = append(sets, Partition{Replicas: p.Replicas, Pinned: p.Pinned}), append(holds, nil)
		}
		holds[s] = append(holds[s], n)
	}
	l := newLayout(brokers, sets)
	if s, homeless := l.drain(drained); homeless > 0 {
		return nil, tooFewBrokers(partitions[holds[s][0]], homeless)
	}
	targets := map[int][]int32{}
	for s, held := range holds {
		replicas := l.idsOf(&l.parts[s])
		for _, n := range held {
			targets[n] = replicas
		}
	}
	return targets, nil
}

// fixGrouped moves partitions to their targets, and pins all that are grouped.
func (l *layout) fixGrouped(partitions []Partition, targets map[int][]int32) {
	for n := range l.parts {
		p := &l.parts[n]
		p.pinned = p.pinned || partitions[n].Grouped
		if target, ok := targets[n]; ok {
			l.count(p, -1)
			for i, id := range target {
				p.replicas[i] = slices.Index(l.ids, id)
			}
			l.count(p, 1)
		}
	}
}
