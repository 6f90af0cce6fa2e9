package group

import (
	"time"

	"github.com/quorate/quorate/core/coordinator"
	"github.com/quorate/quorate/core/metadata"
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
	for _, k := range m.pending.orphans(img) { // a committed offset with that key is older, so an orphan too
		if ts.full() {
			break
		}
		ts.write(offsetKey(k.group, k.topicPartition))
	}
	for _, g := range m.groups {
		if ts.full() {
			break
		}
		m.sweepGroup(ts, g, img)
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

func (m *machine) sweepGroup(ts *tombstones, g *group, img *metadata.Image) {
	now, left := ts.turn.Now, len(g.offsets)
	var subscribed subscriptions
	if g.keepsSubscribed() && left > 0 {
		subscribed = g.subscriptions()
	}
	for _, tp := range g.sortedOffsets() {
		if ts.full() {
			return
		}
		if m.pending.has(groupPartition{g.id, tp}) {
			continue // the tombstone would supersede the offset that the transaction commits
		}
		if o := g.offsets[tp]; isOrphan(o, tp.topic, img) || !subscribed.has(tp.topic) && m.isExpired(g, o, now) {
			ts.write(offsetKey(g.id, tp))
			left--
		}
	}
	if left == 0 && g.consumer != nil && len(g.consumer.members) == 0 {
		eraseConsumers(g.id, g.consumer, ts.write)
	}
	if left == 0 && g.recorded && g.state == empty && len(g.pending) == 0 {
		m.log.Info("deleting an empty group without offsets", "group", g.id)
		ts.write(groupKey(g.id))
	}
}

// keepsSubscribed reports whether a group retains only the offsets of the topics that its members
// subscribe to. Those topics are unknown during a rebalance and with other protocol types (KIP-211).
func (g *group) keepsSubscribed() bool {
	return g.consumer != nil || g.state == stable && g.protocolType == consumerProtocol
}

// isExpired reports whether an offset that no member subscribes to has expired. For an empty group,
// retention counts from when it became empty. For other groups, and consumers without a group, it
// counts from the commit.
func (m *machine) isExpired(g *group, o offset, now time.Time) bool {
	if g.state != empty && !g.keepsSubscribed() {
		return false
	}
	if !o.expires.IsZero() {
		return !now.Before(o.expires)
	}
	since := o.committed
	if g.state == empty && g.recorded && g.since.After(since) {
		since = g.since
	}
	return now.Sub(since) >= m.cfg.OffsetsRetention
}
