package group

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/coordinator"
	"github.com/quorate/quorate/protocol"
)

// deletable returns the groups under an id. As in Kafka, offsets in an open transaction are enough for
// a group to exist.
func (m *machine) deletable(id string) []layer {
	if m.groups.find(id) == nil && len(m.offsets.pending.of(id)) > 0 {
		return []layer{{classicKind, newClassicGroup(m.env, id)}}
	}
	return m.groups.byID[id]
}

// remove deletes a group and its offsets, including those in open transactions. more reports that the
// deletion did not fit into one turn.
func (m *machine) remove(t *coordinator.Turn, id string) (code protocol.ErrorCode, more bool) {
	layers, ts := m.deletable(id), &tombstones{turn: t}
	switch {
	case len(layers) == 0:
		return protocol.GroupIDNotFound, false
	case slices.ContainsFunc(layers, func(g layer) bool { return !g.isEmpty() }):
		return protocol.NonEmptyGroup, false
	case !m.offsets.deleteAll(ts, id):
		return protocol.None, true
	}
	for _, g := range layers {
		g.erase(ts.write)
	}
	m.log.Info("group deleted", "group", id)
	return protocol.None, false
}

// removeOffsets deletes the offsets that a request names, and returns one code for each partition.
func (m *machine) removeOffsets(t *coordinator.Turn, req *kmsg.OffsetDeleteRequest, img *metadata.Image) ([][]protocol.ErrorCode, protocol.ErrorCode) {
	layers := m.deletable(req.Group)
	if len(layers) == 0 {
		return nil, protocol.GroupIDNotFound
	}
	owner, ok := layers[0].group.(offsetOwner)
	if !ok {
		return nil, protocol.GroupIDNotFound
	}
	subscribed, code := owner.checkOffsetDelete()
	if code != protocol.None {
		return nil, code
	}
	return m.offsets.deleteNamed(t, req, subscribed, img), protocol.None
}
