package replica

import (
	"slices"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/metadata/trie"
	"github.com/quorate/quorate/core/storage/quarantine"
)

// Aside returns what this broker has set aside. Remove entries with RemoveAside.
func (m *Manager) Aside() *quarantine.Store { return m.aside }

// Unassigned counts the open replicas that img no longer gives to this broker. Each is set aside or deleted before it
// stops counting.
func (m *Manager) Unassigned(img *metadata.Image) (count int) {
	for key := range trie.All(m.partitions.current()) {
		t, ok := img.TopicByID(key.topic)
		if ok && int(key.partition) < len(t.Partitions) && !slices.Contains(t.Partitions[key.partition].Replicas, m.cfg.BrokerID) {
			count++
		}
	}
	return count
}

// RemoveAside permanently deletes an entry.
func (m *Manager) RemoveAside(name string) error {
	m.reconciler.take() // an image may be about to use the entry, or its name
	erase, err := m.aside.Detach(name)
	m.reconciler.give()
	if err != nil {
		return err
	}
	return erase()
}

func (r *localReplica) origin() quarantine.Origin {
	return quarantine.Origin{Topic: r.topic, TopicID: r.key.topic, Partition: r.key.partition}
}
