package loglet

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/logchecksum"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// maxRunBytes bounds batches that arrive in parts. It is above the largest request.
const maxRunBytes = 1 << 30

// errEarly means that an entry or a snapshot names a slot that this broker's image does not have yet.
var errEarly = errors.New("the metadata is behind the loglet")

// position is the part of a loglet's state that does not belong to a partition.
type position struct {
	index uint64 // the last entry applied
	gate  consensus.Gate
	terms int32 // distinct terms up to index
	bytes int64 // in all proposals up to index; void ones fill the backend's log too
	sum   logchecksum.Sum
}

// slot is a partition's part of the state.
type slot struct {
	Change
	end         int64  // the offset after its last committed record
	sealed      uint64 // the index of its seal, or 0
	sealedTerms int32  // position.terms at that index
	lacking     bool   // the log is incomplete, so nothing but the seal is applied
}

// machine applies a loglet's entries to its partitions. Apart from skipping partitions that have left, it depends on
// nothing but the entries. The member's goroutine owns it.
type machine struct {
	position
	slots map[uint32]*slot
	known uint32 // every slot up to this number is in slots or has left
	run   []byte // the parts so far of batches that continue

	onStore bool // the log is in an external store

	checked  position         // the last checkpoint
	dirty    map[uint32]*slot // changed since then
	deleting bool             // a DeleteRecords request waits for the next checkpoint
	leaving  map[uint32]*slot
	effects  effects
	trail    *logchecksum.Trail
	lack     error // why the first slot was lacking; from then on the state is no longer that of the other members
}

// effects are what the member has to act on after applying.
type effects struct {
	closed      []*slot // sealed or lacking
	checkpoints []checkpoint
	strays      []uint32 // slots that have left, with records in the log that no checkpoint will sync
}

func newMachine() *machine {
	return &machine{slots: map[uint32]*slot{}, dirty: map[uint32]*slot{}, leaving: map[uint32]*slot{}, trail: new(logchecksum.Trail)}
}

// change takes over what an image says about a slot, and returns the slot if it is new.
func (m *machine) change(c Change) (added *slot, err error) {
	number := c.Slot.Number
	if c.Partition == nil {
		if m.dirty[number] != nil {
			m.effects.strays = append(m.effects.strays, number)
		}
		delete(m.slots, number)
		delete(m.dirty, number)
		delete(m.leaving, number)
		return nil, nil
	}
	s := m.slots[number]
	if s == nil {
		s = &slot{end: c.Slot.Offset}
		m.slots[number], added, err = s, s, m.tolerate(s, c.Partition.Restore(s.end))
	}
	s.Change = c
	if c.Slot.Stage == metadata.Leaving {
		m.leaving[number] = s
	}
	return added, err
}

// tolerate confines ErrIncomplete to its slot, and returns any other error. Members that each lack another partition
// can then still seal them all.
func (m *machine) tolerate(s *slot, err error) error {
	if !errors.Is(err, ErrIncomplete) {
		return err
	}
	s.lacking, m.lack = true, cmp.Or(m.lack, err)
	m.effects.closed = append(m.effects.closed, s)
	return nil
}

// lacks returns the slots for Progress.Lacks. The list starts with 0, which is no slot, so that it is not empty once
// those partitions have left.
func (m *machine) lacks() []uint32 {
	numbers := []uint32{0}
	for _, s := range byNumber(m.slots) {
		if s.lacking {
			numbers = append(numbers, s.Slot.Number)
		}
	}
	return numbers
}

// byNumber returns slots in order, so that their files are touched in a repeatable order.
func byNumber(slots map[uint32]*slot) []*slot {
	all := make([]*slot, 0, len(slots))
	for _, number := range slices.Sorted(maps.Keys(slots)) {
		all = append(all, slots[number])
	}
	return all
}

// apply applies the next entry. After errEarly nothing has changed; after any other error the machine is unusable.
func (m *machine) apply(e consensus.Entry) error {
	next, highest, ops, err := m.admit(e)
	if err != nil {
		return fmt.Errorf("entry %d: %w", e.Index, err)
	}
	if highest > m.known {
		return errEarly
	}
	newTerm := next.gate.Term > m.gate.Term
	m.position = next
	if newTerm {
		err = m.beginTerm()
	}
	for len(ops) > 0 && err == nil {
		var o op
		if o, ops, err = nextOp(ops); err == nil {
			err = m.applyOp(o)
		}
	}
	if err != nil {
		return fmt.Errorf("entry %d: %w", e.Index, err)
	}
	m.leaveTrail()
	return nil
}

// beginTerm voids what the last leader left unfinished.
func (m *machine) beginTerm() error {
	m.terms++
	m.run = nil
	return m.cut()
}

func (m *machine) cut() error {
	for _, s := range byNumber(m.slots) {
		if s.sealed != 0 || s.lacking {
			continue
		}
		if err := s.Partition.Cut(s.end, m.terms, m.onStore); err != nil {
			return err
		}
	}
	return nil
}

func (m *machine) applyOp(o op) (err error) {
	switch {
	case len(m.run)+len(o.data) > maxRunBytes:
		return fmt.Errorf("batches of more than %d bytes", maxRunBytes)
	case o.kind == opPart:
		m.run = append(m.run, o.data...)
		return nil
	case o.kind == opAppend && m.run != nil:
		o.data, m.run = append(m.run, o.data...), nil
	case m.run != nil:
		return fmt.Errorf("operation %d interrupts the parts of a batch", o.kind)
	case o.kind == opCheckpoint:
		m.effects.checkpoints = append(m.effects.checkpoints, m.checkpoint())
		return nil
	}
	s := m.slots[o.slot]
	switch {
	case s == nil && o.kind == opAppend:
		m.effects.strays = append(m.effects.strays, o.slot)
	case s == nil || s.sealed != 0:
	case s.lacking && o.kind != opSeal:
	case o.kind == opAppend:
		m.dirty[o.slot] = s
		s.end, err = s.Partition.Commit(o.data)
		err = m.blameBatches(o.data, m.tolerate(s, err))
	case o.kind == opStart:
		m.dirty[o.slot], m.deleting = s, true
		err = s.Partition.MoveStart(int64(binary.BigEndian.Uint64(o.data)), m.index)
	case o.kind == opSeal && m.onStore && !s.lacking && s.Partition.Committed() > s.end: // the store has gone back
		err = fmt.Errorf("slot %d is sealed at offset %d, but the records up to %d are committed", o.slot, s.end, s.Partition.Committed())
	case o.kind == opSeal:
		s.sealed, s.sealedTerms = m.index, m.terms
		m.effects.closed = append(m.effects.closed, s)
	}
	return err
}

// records returns how many committed records the partitions have gained since they joined.
func (m *machine) records() (n int64) {
	for _, s := range m.slots {
		n += s.Partition.Committed() - s.Slot.Offset
	}
	return n
}

// checkpoint captures the state after the current entry.
func (m *machine) checkpoint() checkpoint {
	c := checkpoint{position: m.position, snapshot: m.snapshot().encode(), partial: m.lack != nil}
	for _, s := range byNumber(m.dirty) {
		c.ends = append(c.ends, partitionEnd{s.Partition, s.end})
	}
	m.checked, m.dirty, m.deleting = m.position, map[uint32]*slot{}, false
	return c
}

func (m *machine) snapshot() snapshot {
	snap := snapshot{position: m.position, known: m.known}
	for _, s := range byNumber(m.slots) {
		if s.end != s.Slot.Offset || s.sealed != 0 {
			snap.slots = append(snap.slots, slotState{s.Slot.Number, s.end, s.sealed, s.sealedTerms})
		}
	}
	return snap
}

// restore continues from a snapshot. Every member had its records durably before any saved it.
func (m *machine) restore(snap snapshot) error {
	if snap.known > m.known {
		return errEarly
	}
	m.position, m.checked, m.run = snap.position, snap.position, nil
	m.leaveTrail()
	for _, state := range snap.slots {
		s := m.slots[state.number]
		if s == nil {
			continue
		}
		s.end, s.sealed, s.sealedTerms = state.end, state.sealed, state.sealedTerms
		if err := m.tolerate(s, s.Partition.Restore(s.end)); err != nil {
			return err
		}
	}
	return m.cut() // the contract lets a leader install a snapshot that skips the start of a term
}
