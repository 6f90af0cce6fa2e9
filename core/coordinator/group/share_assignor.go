package group

import (
	"encoding/binary"
	"hash/fnv"
	"maps"
	"slices"

	"github.com/quorate/quorate/core/cluster/metadata"
)

// shareSubscriber is a member of a share group as the assignor sees it.
type shareSubscriber struct {
	id       string
	topics   []string
	previous partitions
}

// shareTopics returns the existing topics in order, and the positions in all of each one's subscribers.
func shareTopics(img *metadata.Image, all []shareSubscriber) (topics []*metadata.Topic, subscribers map[string][]int) {
	subscribers = map[string][]int{}
	for i, s := range all {
		for _, name := range s.topics {
			subscribers[name] = append(subscribers[name], i)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(subscribers)) {
		if t, ok := img.Topic(name); ok && len(t.Partitions) > 0 {
			topics = append(topics, t)
		}
	}
	return topics, subscribers
}

// hashShareTopics changes when a subscribed topic is created, deleted or expanded.
func hashShareTopics(img *metadata.Image, all []shareSubscriber) int64 {
	h := fnv.New64a()
	topics, _ := shareTopics(img, all)
	for _, t := range topics {
		_, _ = h.Write(binary.BigEndian.AppendUint32(slices.Clone(t.ID[:]), uint32(len(t.Partitions)))) // a hash cannot fail
	}
	return int64(h.Sum64())
}

// assignShares gives every partition a member, and every member a partition of each of its topics, as evenly as possible.
// Members keep what they have if that is even enough.
func assignShares(img *metadata.Image, all []shareSubscriber) map[string]partitions {
	had := map[metadata.UUID]map[int][]int32{}
	for i, s := range all {
		for topic, indexes := range s.previous.topics {
			if had[topic] == nil {
				had[topic] = map[int][]int32{}
			}
			had[topic][i] = indexes
		}
	}
	given := make([][]partition, len(all))
	topics, subscribers := shareTopics(img, all)
	for turn, t := range topics {
		members := subscribers[t.Name]
		for m, p := range pairUp(len(members), len(t.Partitions), turn, func(m int) []int32 { return had[t.ID][members[m]] }) {
			given[members[m]] = append(given[members[m]], partition{t.ID, int32(p)})
		}
	}
	targets := make(map[string]partitions, len(all))
	for i, s := range all {
		targets[s.id] = newPartitions(given[i])
	}
	return targets
}

// pairUp yields the members and partitions of one topic that belong together. Each of the more numerous kind gets one of
// the other. turn varies which ones get the remainder.
func pairUp(members, count, turn int, had func(member int) []int32) func(yield func(member, partition int) bool) {
	return func(yield func(member, partition int) bool) {
		byMember := members >= count
		wishes := slices.Repeat([]int{-1}, max(members, count))
		for m := range members {
			for _, p := range had(m) {
				if int(p) < count && byMember {
					wishes[m] = int(p)
				} else if int(p) < count {
					wishes[p] = m
				}
			}
		}
		for item, bin := range spreadEvenly(wishes, min(members, count), turn) {
			if !byMember {
				item, bin = bin, item
			}
			if !yield(item, bin) {
				return
			}
		}
	}
}

// spreadEvenly puts each item into the bin that it wishes for, or into another one if it has no wish (-1) or that bin is
// full. The sizes of the bins then differ by at most one. It overwrites wishes with the result.
func spreadEvenly(wishes []int, bins, turn int) []int {
	sizes, least, larger := make([]int, bins), len(wishes)/bins, len(wishes)%bins
	admit := func(bin int) bool {
		if sizes[bin] > least || sizes[bin] == least && larger == 0 {
			return false
		}
		if sizes[bin] == least {
			larger--
		}
		sizes[bin]++
		return true
	}
	for item, bin := range wishes {
		if bin >= 0 && !admit(bin) {
			wishes[item] = -1
		}
	}
	next := turn
	for item := range wishes {
		for ; wishes[item] < 0; next++ {
			if admit(next % bins) {
				wishes[item] = next % bins
			}
		}
	}
	return wishes
}
