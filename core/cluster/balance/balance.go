// Package balance plans where replicas and preferred leaders should be. Its functions are pure: they ask no cluster,
// and the same input gives the same plan.
//
// Rebalance pursues these goals, and gives up none of them for a later one:
//
//  1. The replicas of each partition are spread over the racks.
//  2. The replicas of each topic are spread over the brokers.
//  3. The brokers hold equal numbers of replicas.
//  4. The brokers are the preferred leaders of equal numbers of partitions.
//  5. The preferred leaders of each topic are spread over the brokers.
//
// Every step of the search strictly improves a goal, and the search ends only when no step is left. So a balanced
// cluster gets no moves, and neither does the result of a plan. Sizes and traffic play no part: partitions of one topic
// tend to be alike, so goals 2 and 5 spread those too.
//
// The partitions of consensus topics are planned first, and by other rules, because every combination of a preferred
// leader and followers costs its brokers a consensus group: see [Sets]. The other partitions then even out the rest.
package balance

import (
	"fmt"
	"slices"
)

// Broker is a registered broker.
type Broker struct {
	ID   int32
	Rack string // brokers without a rack count as one rack
	// Accepts reports that the broker may be given replicas and leaderships. Other brokers keep what they have.
	Accepts bool
}

// Partition is a partition with its replicas, the preferred leader first. It has at least one.
type Partition struct {
	Topic    string
	Number   int32
	Replicas []int32
	// Lagging lists the replicas that are not in sync. Only Resize reads it.
	Lagging []int32
	// Pinned partitions count towards their brokers' load, but the plan does not change them.
	Pinned bool
	// Grouped partitions are kept on few replica sets.
	Grouped bool
}

// Move gives a partition other replicas, or another preferred leader. Only Resize changes their number.
type Move struct {
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	From      []int32 `json:"from"`
	To        []int32 `json:"to"`
}

// Added returns the brokers that have to copy the partition; none if only the preferred leader changes.
func (m Move) Added() []int32 {
	return slices.DeleteFunc(slices.Clone(m.To), func(id int32) bool { return slices.Contains(m.From, id) })
}

// Rebalance returns the moves that balance the cluster, in the order of partitions.
func Rebalance(brokers []Broker, partitions []Partition) []Move {
	l := newLayout(brokers, partitions)
	l.fixGrouped(partitions, gather(brokers, partitions))
	for traded := true; traded; traded = l.tradeLeaders() {
		for l.spreadReplicas() {
		}
		for l.spreadLeaders(anyPartition) {
		}
	}
	return l.moves(partitions)
}

// TooFewBrokersError is returned by Drain if a replica has nowhere to go.
type TooFewBrokersError struct {
	Partition Partition
	Remaining int // brokers that could hold a replica of it
}

func (e *TooFewBrokersError) Error() string {
	p := e.Partition
	return fmt.Sprintf("%s-%d has a replication factor of %d, but only %d of the brokers could hold it", p.Topic, p.Number, len(p.Replicas), e.Remaining)
}

// Drain returns the moves that take every replica off the given brokers, except those of pinned partitions. It
// chooses their new places by the goals of Rebalance, and moves no other replica. Grouped partitions that share their
// replicas and their preferred leader move together.
func Drain(brokers []Broker, partitions []Partition, drained []int32) ([]Move, error) {
	brokers = slices.Clone(brokers)
	for i, b := range brokers {
		brokers[i].Accepts = b.Accepts && !slices.Contains(drained, b.ID)
	}
	targets, err := drainSets(brokers, partitions, drained)
	if err != nil {
		return nil, err
	}
	l := newLayout(brokers, partitions)
	l.fixGrouped(partitions, targets)
	if n, homeless := l.drain(drained); homeless > 0 {
		return nil, tooFewBrokers(partitions[n], homeless)
	}
	return l.moves(partitions), nil
}

func tooFewBrokers(p Partition, homeless int) error {
	return &TooFewBrokersError{p, len(p.Replicas) - homeless}
}

// drain empties brokers. It stops at the first partition for which too few remain, and returns it with the number of
// its replicas that have no place.
func (l *layout) drain(drained []int32) (stuck, homeless int) {
	leaves := func(b int) bool { return slices.Contains(drained, l.ids[b]) }
	for n := range l.parts {
		if p := &l.parts[n]; !p.pinned {
			if homeless := l.evacuate(p, leaves); homeless > 0 {
				return n, homeless
			}
		}
	}
	l.levelTopics(isNew)
	l.levelTotals(isNew)
	for l.spreadLeaders(isMoved) {
	}
	return 0, 0
}
