package loglet

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/storage/quarantine"
)

// maxFormerLabels bounds the labels that a group in a store keeps of partitions that have left cleanly. If the log still
// has records of an older one, they are set aside needlessly.
const maxFormerLabels = 10_000

// strays are the records in a store's log whose partitions have left uncleanly, while the loglet continues. They may be on
// no node's disk, so a member sets them aside before it trims the log. It is safe for concurrent use.
type strays struct {
	evacuator *evacuator

	mu    sync.Mutex
	slots map[uint32]quarantine.Origin
	last  uint64 // none is known after this index
}

func (s *strays) add(slot uint32, origin quarantine.Origin, index uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.slots == nil {
		s.slots = map[uint32]quarantine.Origin{}
	}
	s.slots[slot], s.last = origin, max(s.last, index)
}

// setAside copies the strays to this node's disk, except those that another member has copied and trimmed.
func (s *strays) setAside(ctx context.Context, backend Backend, g consensus.GroupID) error {
	s.mu.Lock()
	slots, last := s.slots, s.last
	s.slots = nil
	s.mu.Unlock()
	if len(slots) == 0 {
		return nil
	}
	err := errNotYet
	if s.evacuator.aside != nil {
		err = s.evacuator.save(ctx, backend, g, last, func(slot uint32) (quarantine.Origin, bool) {
			origin, ok := slots[slot]
			return origin, ok
		})
	}
	if err == nil {
		return nil
	}
	for slot, origin := range slots {
		s.add(slot, origin, last)
	}
	return fmt.Errorf("set aside the records of partitions that have left uncleanly: %w", err)
}

// noteStrays takes the slots of effects.strays.
func (m *member) noteStrays(slots []uint32) {
	if len(slots) == 0 {
		return
	}
	if !onStore(m.backend) {
		m.noteLocalStrays(slots)
		return
	}
	for _, slot := range slots {
		if origin, ok := inDoubt(slot, m.labels, m.img); ok {
			m.checkpoints.strays.add(slot, origin, m.machine.index)
		}
	}
}

// withFormerLabels adds the labels of the partitions that have left to those of the present ones. They tell whose records
// in the log are strays.
func (m *member) withFormerLabels(present []Label) (all []Label) {
	if m.labels == nil {
		m.labels = m.storedLabels()
	}
	for _, l := range present {
		m.labels[l.Slot] = l
	}
	for _, slot := range slices.Sorted(maps.Keys(m.labels)) {
		if l := m.labels[slot]; len(m.labels) > len(present)+maxFormerLabels && m.machine.slots[slot] == nil && l.released(m.img) {
			delete(m.labels, slot)
		} else {
			all = append(all, l)
		}
	}
	return all
}
