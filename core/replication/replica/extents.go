package replica

import (
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/metadata/trie"
	"github.com/quorate/quorate/core/storage/log"
)

// Extent is the range of offsets that consumers can read in a partition that this broker leads.
type Extent struct {
	Topic       metadata.UUID
	Partition   int32
	LeaderEpoch int32
	Start, End  int64 // End is the high watermark
	Stable      int64 // the last stable offset
}

// Extents returns what ListOffsets would say about every partition that this broker leads.
func (m *Manager) Extents() (all []Extent) {
	for key, p := range trie.All(m.partitions.current()) {
		l := p.leadership.Load()
		if l == nil || !l.mine || l.withheld || p.failure.Load() != nil {
			continue
		}
		start := p.start()
		if mark := p.highWatermark.Load(); mark >= l.epochStart { // see ListOffset
			all = append(all, Extent{key.topic, key.partition, l.epoch, start, mark, min(p.reader.fetchable(ReadCommitted), mark)})
		}
	}
	return all
}

// TimeAt is log.Log.TimeAt for the records that consumers can read in a local replica.
func (m *Manager) TimeAt(topic metadata.UUID, partition int32, offset int64, isolation Isolation) (log.Ahead, error) {
	p, err := m.Partition(topic, partition)
	if err != nil {
		return log.Ahead{}, err
	}
	return p.reader.timeAt(offset, isolation)
}

// Sizes returns the bytes that the replicas of each topic take on this broker.
func (m *Manager) Sizes() map[metadata.UUID]int64 {
	sizes := map[metadata.UUID]int64{}
	for key, p := range trie.All(m.partitions.current()) {
		sizes[key.topic] += p.log.Size()
	}
	return sizes
}
