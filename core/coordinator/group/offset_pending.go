package group

import (
	"slices"

	"github.com/quorate/quorate/core/cluster/metadata"
)

// pendingOffsets holds the offsets that producers have sent in transactions that are still open. If
// a partition has two commits, the later one in the log wins, whichever transaction ends first.
// Compaction would keep the same commit.
type pendingOffsets struct {
	byProducer map[int64]map[groupPartition]pendingOffset
	count      map[groupPartition]int // number of producers with a pending offset
	written    uint64                 // number of offsets added so far
}

type pendingOffset struct {
	offset
	order uint64 // position in log order
}

func newPendingOffsets() pendingOffsets {
	return pendingOffsets{byProducer: map[int64]map[groupPartition]pendingOffset{}, count: map[groupPartition]int{}}
}

// has reports whether an open transaction may change an offset.
func (p *pendingOffsets) has(k groupPartition) bool { return p.count[k] > 0 }

// of returns the partitions for which open transactions hold offsets of a group.
func (p *pendingOffsets) of(group string) (partitions []topicPartition) {
	for k := range p.count {
		if k.group == group {
			partitions = append(partitions, k.topicPartition)
		}
	}
	slices.SortFunc(partitions, compareTopicPartitions)
	return partitions
}

// orphans returns the keys whose pending offsets all belong to partitions that are gone.
func (p *pendingOffsets) orphans(img *metadata.Image) (keys []groupPartition) {
	orphaned := map[groupPartition]int{}
	for _, offsets := range p.byProducer {
		for k, o := range offsets {
			if !isOrphan(o.offset, k, img) {
				continue
			}
			orphaned[k]++
			if orphaned[k] == p.count[k] {
				keys = append(keys, k)
			}
		}
	}
	return keys
}

func (p *pendingOffsets) add(producerID int64, k groupPartition, o offset) {
	offsets := p.byProducer[producerID]
	if offsets == nil {
		offsets = map[groupPartition]pendingOffset{}
		p.byProducer[producerID] = offsets
	}
	if _, again := offsets[k]; !again {
		p.count[k]++
	}
	p.written++
	offsets[k] = pendingOffset{o, p.written}
}

// end forgets a producer's offsets and returns them.
func (p *pendingOffsets) end(producerID int64) map[groupPartition]pendingOffset {
	offsets := p.byProducer[producerID]
	delete(p.byProducer, producerID)
	for k := range offsets {
		p.uncount(k)
	}
	return offsets
}

// overtake is called for an offset that takes effect immediately: it supersedes all pending offsets.
func (p *pendingOffsets) overtake(k groupPartition) { p.overtakeBefore(k, p.written+1) }

func (p *pendingOffsets) overtakeBefore(k groupPartition, order uint64) {
	if !p.has(k) {
		return
	}
	for producerID, offsets := range p.byProducer {
		if o, ok := offsets[k]; ok && o.order < order {
			p.drop(producerID, k)
		}
	}
}

func (p *pendingOffsets) drop(producerID int64, k groupPartition) {
	p.uncount(k)
	offsets := p.byProducer[producerID]
	delete(offsets, k)
	if len(offsets) == 0 {
		delete(p.byProducer, producerID)
	}
}

func (p *pendingOffsets) uncount(k groupPartition) {
	p.count[k]--
	if p.count[k] == 0 {
		delete(p.count, k)
	}
}
