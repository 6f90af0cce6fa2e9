package group

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/quorate/quorate/core/cluster/metadata"
)

// partition identifies a partition that a consumer group member may own.
type partition struct {
	topic metadata.UUID
	index int32
}

func (p partition) compare(q partition) int {
	return cmp.Or(bytes.Compare(p.topic[:], q.topic[:]), cmp.Compare(p.index, q.index))
}

// partitions is a sorted set. It is immutable, so it can be shared.
type partitions []partition

// newPartitions takes ownership of ps, sorts it and drops duplicates.
func newPartitions(ps []partition) partitions {
	slices.SortFunc(ps, partition.compare)
	return slices.Compact(ps)
}

func (ps partitions) has(p partition) bool {
	_, ok := slices.BinarySearchFunc(ps, p, partition.compare)
	return ok
}

// where returns the partitions that f accepts.
func (ps partitions) where(f func(partition) bool) partitions {
	if !slices.ContainsFunc(ps, func(p partition) bool { return !f(p) }) {
		return ps
	}
	var out partitions
	for _, p := range ps {
		if f(p) {
			out = append(out, p)
		}
	}
	return out
}

func (ps partitions) and(other partitions) partitions { return ps.where(other.has) }

func (ps partitions) without(other partitions) partitions {
	return ps.where(func(p partition) bool { return !other.has(p) })
}

func (ps partitions) with(other partitions) partitions {
	if len(other) == 0 {
		return ps
	}
	return newPartitions(slices.Concat(ps, other))
}

// topics yields each topic with the indexes of its partitions.
func (ps partitions) topics(yield func(metadata.UUID, []int32) bool) {
	for len(ps) > 0 {
		topic, n := ps[0].topic, 0
		for n < len(ps) && ps[n].topic == topic {
			n++
		}
		indexes := make([]int32, n)
		for i := range indexes {
			indexes[i] = ps[i].index
		}
		if !yield(topic, indexes) {
			return
		}
		ps = ps[n:]
	}
}
