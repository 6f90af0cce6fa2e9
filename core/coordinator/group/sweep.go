package group

import (
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/coordinator"
)

// maxTombstoneBytes bounds what one turn deletes, so that requests need not
// wait long. The next turn deletes the rest.
const maxTombstoneBytes = 256 << 10

// tombstones writes deletions into a turn until the turn is full.
type tombstones struct {
	turn  *coordinator.Turn
	bytes int
}

func (ts *tombstones) full() bool { return ts.bytes >= maxTombstoneBytes }

func (ts *tombstones) write(key []byte) {
	ts.turn.Write(key, nil)
	ts.bytes += len(key)
}

// sweepOffsets deletes the offsets that have expired, those of topics that are gone, and the groups
// that have no state left.
func (m *machine) sweepOffsets(t *coordinator.Turn) {
	ts := &tombstones{turn: t}
	img := m.images.Current()
	m.purgePending(ts, img)
	for id := range m.groups.byID {
		if ts.full() {
			break
		}
		m.sweepGroup(ts, id, img)
	}
	next := m.cfg.OffsetsRetentionCheckInterval
	if ts.full() {
		next = 0
	}
	t.OnApplied(func(err error) {
		if err != nil { // an immediate retry would spin
			next = m.cfg.OffsetsRetentionCheckInterval
		}
		m.sweep.Set(t.Now.Add(next))
	})
}

func (m *machine) sweepGroup(ts *tombstones, id string, img *metadata.Image) {
	owner, ok := m.groups.find(id).(offsetOwner)
	reached := m.cfg.Shard.Clock.Reached()
	if ok && m.offsets.has(id) && !m.offsets.expire(ts, id, owner.retention(), m.cfg.OffsetsRetention(), reached, img) {
		return
	}
	for _, g := range m.groups.byID[id] {
		g.expire(ts)
	}
}
