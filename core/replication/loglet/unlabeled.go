package loglet

import (
	"errors"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// A backend takes entries whether or not its member has labeled their slots: the member may lag behind the metadata, be
// killed first, or have a full disk. If such a partition leaves by an unclean election, the labels do not protect its
// records. This file finds those logs.

// markUnlabeled marks the members that an unclean election has taken a partition from before they labeled it. The old
// image shows every such partition at least joining, because its leader waits for that.
func (s *setState) markUnlabeled(img *metadata.Image) {
	if len(s.members) == 0 {
		return
	}
	for before, after := range img.ChangedTopics(s.img) {
		if before == nil || after == nil {
			continue
		}
		for n, p := range before.Partitions {
			if now := img.Partition(after.ID, int32(n)); p.Slot == nil || now == nil || now.UncleanEpoch <= p.LeaderEpoch {
				continue
			}
			if m := s.members[p.Slot.Loglet]; m != nil && m.mayLackLabel(p, img) {
				m.unlabeled.Store(true)
			}
		}
	}
}

// mayLackLabel reports whether p, from the member's last image, may have had a slot without a label by the time of img.
func (m *member) mayLackLabel(p *metadata.Partition, img *metadata.Image) bool {
	if p.OnLoglet() {
		return p.Slot.Number > m.labeled.Load()
	}
	_, last := m.inbox.newest()
	l, exists := img.Loglet(m.id)
	return !exists || l.Slots > last.Slots
}

// mayHoldUnlabeled reports whether a starting node has to read a group's log, because a partition may have joined and
// left since the labels were stored. A group that its labels protect is kept anyway.
func (g StoredGroup) mayHoldUnlabeled(img *metadata.Image) bool {
	l, exists := img.Loglet(g.ID)
	if !exists {
		return g.released(img)
	}
	labeled := g.highestLabel()
	if labeled >= l.Slots {
		return false
	}
	present := g.Slots(img)
	for slot := l.Slots; slot > labeled; slot-- {
		if _, ok := present[slot]; !ok {
			return true
		}
	}
	return false
}

// holdsUnlabeled reports whether a group's log has records of such a partition, or cannot be read.
func (g StoredGroup) holdsUnlabeled(read Salvager, img *metadata.Image) bool {
	if read == nil {
		return true
	}
	labeled, present := g.highestLabel(), g.Slots(img)
	err := read(g.ID, func(slot uint32, _ []byte) error {
		if _, ok := present[slot]; !ok && slot > labeled {
			return errors.New("a slot has no label")
		}
		return nil
	})
	return err != nil && !errors.Is(err, consensus.ErrGroupNotFound)
}

func (g StoredGroup) highestLabel() (slot uint32) {
	for _, l := range g.Labels {
		slot = max(slot, l.Slot)
	}
	return slot
}

func hasUncleanPartition(img *metadata.Image) bool {
	for t := range img.Topics() {
		for _, p := range t.Partitions {
			if p.UncleanEpoch > 0 {
				return true
			}
		}
	}
	return false
}
