package group

import (
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/coordinator"
	"github.com/quorate/quorate/core/coordinator/share/statestore"
)

// outlived reports whether the partition that had the given birth is gone, or has a successor.
func outlived(key statestore.Key, birth int64, img *metadata.Image) bool {
	if p := img.Partition(key.Topic, key.Partition); p != nil {
		return birth < p.Birth // a lower one is no successor's: a restore may not know a partition's birth
	}
	return birth < img.NextBrokerEpoch // otherwise the image is older than the partition
}

// isOrphan reports whether the partition for which an offset was committed is gone.
func isOrphan(o offset, k groupPartition, img *metadata.Image) bool {
	t, ok := img.Topic(k.topic)
	switch {
	case !ok, o.topicID != (metadata.UUID{}) && o.topicID != t.ID:
		return true
	case o.birth == 0 && img.Partition(t.ID, k.partition) == nil: // nothing shows whether the image is older
		return knowsAllPartitions(img, k.group)
	}
	return outlived(statestore.Key{Topic: t.ID, Partition: k.partition}, o.birth, img)
}

// knowsAllPartitions reports whether img has every partition that a group's earlier coordinators knew. That holds if the
// metadata made this broker the coordinator. A loglet may elect one whose image is behind.
func knowsAllPartitions(img *metadata.Image, group string) bool {
	t, ok := img.Topic(OffsetsTopic)
	return ok && !t.Partitions[partitionFor(group, int32(len(t.Partitions)))].OnLoglet()
}

// mayBeReplaced reports whether a partition that is gone could get a successor that its topic id does not tell apart.
func mayBeReplaced(topic metadata.UUID, img *metadata.Image) bool {
	_, exists := img.TopicByID(topic)
	return exists || topic == metadata.UUID{}
}

// purgeOrphans deletes the progress in partitions that a restore has removed, as soon as the coordinator starts. Progress
// that an earlier release stored has no birth, so nothing else keeps it from applying to partitions that are added later.
func (m *machine) purgeOrphans(t *coordinator.Turn) {
	ts, img := &tombstones{turn: t}, m.images.Current()
	m.purgePending(ts, img)
	for id := range m.groups.byID {
		if knowsAllPartitions(img, id) {
			m.purgeGroup(ts, id, img)
		}
	}
	t.OnApplied(func(err error) {
		if err != nil {
			m.purge.Set(t.Now.Add(writeRetry))
		} else if ts.full() {
			m.purge.Set(t.Now)
		}
	})
}

// purgePending deletes the orphans in open transactions. A committed offset with the same key is older, so an orphan too.
func (m *machine) purgePending(ts *tombstones, img *metadata.Image) {
	for _, k := range m.offsets.pending.orphans(img) {
		if !ts.full() {
			ts.write(offsetKey(k.group, k.topicPartition))
		}
	}
}

func (m *machine) purgeGroup(ts *tombstones, id string, img *metadata.Image) {
	for tp, o := range m.offsets.committed[id] {
		if !ts.full() && isOrphan(o, groupPartition{id, tp}, img) && mayBeReplaced(o.topicID, img) && !m.offsets.pending.has(groupPartition{id, tp}) {
			ts.write(offsetKey(id, tp))
		}
	}
	if g, ok := m.groups.find(id).(*shareGroup); ok {
		for key := range g.progress {
			if !ts.full() && g.isOrphan(key, img) && mayBeReplaced(key.Topic, img) {
				ts.write(progressKey(id, key))
			}
		}
	}
}

// isOrphan reports whether the group's record for a partition may be deleted. That of a partition with a successor
// stays, because it shows that the group knows the topic.
func (g *shareGroup) isOrphan(key statestore.Key, img *metadata.Image) bool {
	// The index alone is not enough, because a restored metadata log starts again at 0.
	return img.Partition(key.Topic, key.Partition) == nil && (img.Index >= g.progress[key].knownAt || knowsAllPartitions(img, g.id))
}
