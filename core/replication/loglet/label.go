package loglet

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"slices"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// A Label says which partition a slot stands for. Entries name only slots, so labels are stored with the group: its log
// must be readable when the metadata is lost.
type Label struct {
	Slot      uint32
	Topic     metadata.UUID
	Partition int32
	Epoch     int32 // a leader epoch that the partition had on the loglet
}

// The encoding of labels; see docs/formats/loglet.md.
const (
	labelsVersion = 1
	labelBytes    = 4 + 16 + 4 + 4
)

// EncodeLabels returns the stored form of a group's labels.
func EncodeLabels(labels []Label) []byte {
	be, b := binary.BigEndian, []byte{labelsVersion}
	for _, l := range labels {
		b = append(be.AppendUint32(b, l.Slot), l.Topic[:]...)
		b = be.AppendUint32(be.AppendUint32(b, uint32(l.Partition)), uint32(l.Epoch))
	}
	return be.AppendUint32(b, crc32.ChecksumIEEE(b))
}

// DecodeLabels is the inverse of EncodeLabels.
func DecodeLabels(b []byte) (labels []Label, _ error) {
	be, end := binary.BigEndian, len(b)-crc32.Size
	if end%labelBytes != 1 || b[0] != labelsVersion || be.Uint32(b[end:]) != crc32.ChecksumIEEE(b[:end]) {
		return nil, errors.New("the labels are damaged, or from a later version")
	}
	for l := range slices.Chunk(b[1:end], labelBytes) {
		labels = append(labels, Label{be.Uint32(l), metadata.UUID(l[4:20]), int32(be.Uint32(l[20:])), int32(be.Uint32(l[24:]))})
	}
	return labels, nil
}

// A StoredGroup is a group that has data on this node.
type StoredGroup struct {
	ID     consensus.GroupID
	Labels []Label // none if an earlier version ran it last
}

// label stores the labels if partitions have joined. It runs before their first records are applied.
func (m *member) label() {
	if m.backend == nil || m.labeled == m.machine.known {
		return
	}
	// The new labels would omit the partitions that have left, and after a restart nothing would protect their records.
	if m.feed.process.cleanup.needsCopy(m.logID(), m.backend) {
		return
	}
	var labels []Label
	for _, s := range byNumber(m.machine.slots) {
		labels = append(labels, Label{s.Slot.Number, s.Topic, s.Index, m.img.Partition(s.Topic, s.Index).LeaderEpoch})
	}
	if onStore(m.backend) {
		labels = m.withFormerLabels(labels)
	}
	if err := m.node.Label(m.feed.process.name, m.id, labels); err != nil { // a full disk must not keep the partitions from leaving
		m.log.Warn("cannot record a loglet's partitions; a restore will need the metadata to read its log", "error", err)
		return
	}
	m.labeled = m.machine.known
}

func (m *member) storedLabels() map[uint32]Label {
	groups, err := m.node.Groups(m.feed.process.name)
	if err != nil {
		m.log.Warn("cannot read a loglet's labels; the records of partitions that have left will be set aside without a name", "error", err)
	}
	if n := slices.IndexFunc(groups, func(g StoredGroup) bool { return g.ID == m.id }); n >= 0 {
		return groups[n].Slots()
	}
	return map[uint32]Label{}
}

// Slots returns the group's labels by slot. The images stand in for labels that were never stored.
func (g StoredGroup) Slots(images ...*metadata.Image) map[uint32]Label {
	slots := map[uint32]Label{}
	for _, img := range images {
		for t := range img.Topics() {
			for n, p := range t.Partitions {
				if p.OnLoglet() && p.Slot.Loglet == g.ID {
					slots[p.Slot.Number] = Label{p.Slot.Number, t.ID, int32(n), p.LeaderEpoch}
				}
			}
		}
	}
	for _, l := range g.Labels {
		slots[l.Slot] = l
	}
	return slots
}
