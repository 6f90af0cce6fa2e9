package group

import (
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/coordinator"
	"github.com/quorate/quorate/core/coordinator/share/statestore"
)

// shareStarts decides where a share group stands in partitions, for the length of one turn.
//
// As in Kafka, share.auto.offset.reset applies only to the partitions that a topic has when the group first meets it.
// Those get a record with statestore.NoStart. Any other partition of that topic is read from its beginning.
type shareStarts struct {
	group   *shareGroup
	img     *metadata.Image
	known   map[metadata.UUID]bool // the topics with records from earlier turns
	adopted map[metadata.UUID]bool // those that the group meets in this turn
	room    int                    // for records
}

func (g *shareGroup) starts(img *metadata.Image) *shareStarts {
	s := &shareStarts{group: g, img: img, known: map[metadata.UUID]bool{}, adopted: map[metadata.UUID]bool{}, room: maxProgressRecords(g.id)}
	for key := range g.progress {
		s.known[key.Topic] = true
	}
	return s
}

// adopt records the partitions of a topic, unless the group knows it. Those for which the turn has no room will look as
// if they were added later, which skips nothing.
func (s *shareStarts) adopt(t *coordinator.Turn, id metadata.UUID) {
	topic, exists := s.img.TopicByID(id)
	if !exists || s.known[id] || s.adopted[id] {
		return
	}
	s.adopted[id] = true
	for i := range min(len(topic.Partitions), s.room) {
		key := statestore.Key{Topic: id, Partition: int32(i)}
		t.Write(progressKey(s.group.id, key), s.of(key).value())
		s.room--
	}
}

// of returns the progress in a partition, which must exist.
func (s *shareStarts) of(key statestore.Key) leased {
	switch p, stored := s.group.progress[key]; {
	case stored && !outlived(key, p.birth, s.img):
		return p
	case s.known[key.Topic]:
		return startingAt(0, key, s.img)
	}
	return startingAt(statestore.NoStart, key, s.img)
}

func startingAt(offset int64, key statestore.Key, img *metadata.Image) leased {
	return leased{
		Start: offset, Epoch: statestore.NoEpoch,
		knownAt: img.Index, birth: img.Partition(key.Topic, key.Partition).Birth,
	}
}

// states returns the progress in every existing partition of the topics that the group knows.
func (g *shareGroup) states(img *metadata.Image) map[statestore.Key]statestore.State {
	starts, states := g.starts(img), make(map[statestore.Key]statestore.State, len(g.progress))
	for id := range starts.known {
		topic, exists := img.TopicByID(id)
		if !exists {
			continue
		}
		for i := range topic.Partitions {
			key := statestore.Key{Topic: id, Partition: int32(i)}
			states[key] = starts.of(key).State // replay replaces ranges, and never changes them
		}
	}
	return states
}

// adoptSubscribed records the partitions of the subscribed topics that are new to the group.
func (g *shareGroup) adoptSubscribed(t *coordinator.Turn, img *metadata.Image, all []shareSubscriber) {
	topics, _ := shareTopics(img, all)
	starts := g.starts(img)
	for _, topic := range topics {
		starts.adopt(t, topic.ID)
	}
}
