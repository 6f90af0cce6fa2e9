package replica

import (
	"sync"
	"sync/atomic"

	"github.com/quorate/quorate/core/cluster/metadata"
)

// Traffic is what clients have produced to this broker and fetched from it since it started. Bytes are those of record
// batches, as compressed.
type Traffic struct{ BytesIn, BytesOut, RecordsIn int64 }

func (t Traffic) plus(other Traffic) Traffic {
	return Traffic{t.BytesIn + other.BytesIn, t.BytesOut + other.BytesOut, t.RecordsIn + other.RecordsIn}
}

// topicMeter counts the traffic of all partitions of a topic.
type topicMeter struct{ bytesIn, bytesOut, recordsIn atomic.Int64 }

// meters holds the meters of the topics that have had traffic.
type meters struct {
	mu      sync.Mutex
	byTopic map[metadata.UUID]*topicMeter
	deleted Traffic // of topics that no longer exist
}

func (ms *meters) of(topic metadata.UUID) *topicMeter {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	if ms.byTopic == nil {
		ms.byTopic = map[metadata.UUID]*topicMeter{}
	}
	if ms.byTopic[topic] == nil {
		ms.byTopic[topic] = &topicMeter{}
	}
	return ms.byTopic[topic]
}

func (p *Partition) topicMeter() *topicMeter {
	meter := p.meter.Load()
	if meter == nil {
		meter = p.host.meters.of(p.key.topic)
		p.meter.Store(meter)
	}
	return meter
}

func (p *Partition) countProduced(bytes int, records int64) {
	meter := p.topicMeter()
	meter.bytesIn.Add(int64(bytes))
	meter.recordsIn.Add(records)
}

// countFetched counts the results of a consumer's fetch.
func (f *longPoll) countFetched() {
	for i := range f.parts {
		if size := f.results[i].Records.Size(); size > 0 {
			f.parts[i].p.CountFetched(size)
		}
	}
}

// CountFetched adds bytes that a consumer has received to the topic's traffic.
func (p *Partition) CountFetched(bytes int) { p.topicMeter().bytesOut.Add(int64(bytes)) }

// Traffic returns the traffic of each topic that has had any, and the total, which includes deleted topics. It also
// frees the meters of those, so it should be called regularly.
func (m *Manager) Traffic() (topics map[metadata.UUID]Traffic, total Traffic) {
	return m.meters.read(m.images)
}

func (ms *meters) read(images metadata.Images) (topics map[metadata.UUID]Traffic, total Traffic) {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	img := images.Current() // under the lock, so that it has every topic that has a meter and still exists
	topics = make(map[metadata.UUID]Traffic, len(ms.byTopic))
	for id, meter := range ms.byTopic {
		t := Traffic{meter.bytesIn.Load(), meter.bytesOut.Load(), meter.recordsIn.Load()}
		if _, exists := img.TopicByID(id); exists {
			topics[id], total = t, total.plus(t)
			continue
		}
		ms.deleted = ms.deleted.plus(t)
		delete(ms.byTopic, id)
	}
	return topics, total.plus(ms.deleted)
}
