package loglet

import (
	"errors"
	"slices"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// This file gathers evidence for fateOf that the labels cannot give. A backend takes entries whether or not its member has
// labeled their slots: the member may lag behind the metadata, be killed first, or have a full disk.

// Prepare notes which logs have stranded records in the next image. Call it before any partition leaves its loglet for
// that image. A Partition that has left accepts records without storing them, so the member could take its log for
// drained, or trim it.
func (s *Set) Prepare(img *metadata.Image) {
	old := s.state.Load()
	if len(old.members) == 0 {
		return
	}
	for before, after := range img.ChangedTopics(old.img) {
		if before == nil || after == nil {
			continue
		}
		for n, p := range before.Partitions {
			// The old image shows each partition with records in a log at least joining, because its leader waits for that.
			now := img.Partition(after.ID, int32(n))
			if p.Slot == nil || now == nil || now.UncleanEpoch <= p.LeaderEpoch {
				continue
			}
			if m := old.members[p.Slot.Loglet]; m != nil {
				m.noteUncleanElection(p, img)
			}
		}
	}
}

// noteUncleanElection takes a partition from the member's last image, which has had an unclean election by the time of img.
func (m *member) noteUncleanElection(p *metadata.Partition, img *metadata.Image) {
	ledger := m.feed.process.cleanup.ledger
	switch {
	case p.OnLoglet() && m.hasDrained(p.Slot.Number):
		ledger.noteDrained(m.logID(), p.Slot.Number)
	case p.OnLoglet() || m.mayHaveMissedJoin(img):
		ledger.noteStranded(m.logID())
	}
}

// noteLocalStrays marks a local log as stranded if a slot has got records since it was drained.
func (m *member) noteLocalStrays(slots []uint32) {
	if m.machine.index == m.drainedAt { // no checkpoint has synced these strays, but the draining has
		return
	}
	ledger, id := m.feed.process.cleanup.ledger, m.logID()
	drained := ledger.of(id).drained
	if slices.ContainsFunc(slots, func(slot uint32) bool { return drained[slot] }) {
		ledger.noteStranded(id)
	}
}

// mayHaveMissedJoin reports whether a partition may have got a slot between the member's last image and img.
func (m *member) mayHaveMissedJoin(img *metadata.Image) bool {
	_, last := m.inbox.newest()
	l, exists := img.Loglet(m.id)
	return !exists || l.Slots > last.Slots
}

// noteEnd records how many slots a loglet in a store had at its removal. The member has stopped.
func (m *member) noteEnd() {
	if onStore(m.backend) {
		_, last := m.inbox.newest()
		m.feed.process.cleanup.ledger.noteEnd(m.logID(), last.Slots)
	}
}

// findUnlabeled searches a stopped backend's log for records of a partition that has joined and left since the labels were
// stored. A log that cannot be read counts as having some.
func (g StoredGroup) findUnlabeled(read Salvager, img *metadata.Image) finding {
	if read == nil {
		return some
	}
	labeled, present := g.highestLabel(), g.Slots(img)
	err := read(g.ID, func(slot uint32, _ []byte) error {
		if _, ok := present[slot]; !ok && slot > labeled {
			return errors.New("a slot has no label")
		}
		return nil
	})
	if err == nil || errors.Is(err, consensus.ErrGroupNotFound) {
		return none
	}
	return some
}
