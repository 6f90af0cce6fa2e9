package replica

import (
	"errors"
	"math"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/metadata/trie"
	"github.com/quorate/quorate/core/replication/loglet"
	"github.com/quorate/quorate/protocol"
)

// maxHold is how long a write waits for a change of replication, or for room in a backend. It is then refused with an
// error that clients retry.
const maxHold = 10 * time.Second

// endedEpoch is what this broker had committed as the leader when the replication last changed. Producers that still
// wait for those records are acknowledged, although the leader epoch is over.
type endedEpoch struct {
	epoch int32
	end   int64
}

func (e *endedEpoch) covers(a Appended) bool {
	return e != nil && a.LeaderEpoch == e.epoch && a.End <= e.end
}

// via returns the replication in force.
func (p *Partition) via() replication {
	if l := p.leadership.Load(); l != nil {
		return l.via
	}
	return p.inSync
}

// apply takes over the partition's state in an image, and appends what its loglets have to know to changes. The
// caller holds reconciler.turn.
func (p *Partition) apply(next *leadership, now time.Time, changes []loglet.Change) []loglet.Change {
	prev := p.leadership.Load()
	onLoglet := next.slot != nil && next.slot.Stage != metadata.Joining
	if stays := p.onLoglet != nil && p.onLoglet.is(next.slot); !stays && (onLoglet || p.onLoglet != nil) {
		changes = p.leave(changes)
		p.noteEndedEpoch()
	}
	if !onLoglet {
		p.inSync.Apply(next, now)
		return changes
	}
	joins := p.onLoglet == nil
	if joins {
		p.onLoglet = newOnLoglet(&p.localReplica, *next.slot)
	}
	p.onLoglet.Apply(next, now)
	if joins {
		p.inSync.forget()
	}
	if joins || prev.slot.Stage != next.slot.Stage {
		changes = append(changes, loglet.Change{Topic: p.key.topic, Index: p.key.partition, Slot: *next.slot, Partition: carried{p.onLoglet}})
	}
	return changes
}

func (p *Partition) noteEndedEpoch() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if l := p.leadership.Load(); l != nil && l.mine {
		p.ended.Store(&endedEpoch{l.epoch, p.highWatermark.Load()})
	}
}

// leave takes the log away from its loglet, if it has one. The caller holds reconciler.turn.
func (p *Partition) leave(changes []loglet.Change) []loglet.Change {
	r := p.onLoglet
	if r == nil {
		return changes
	}
	r.detach()
	p.onLoglet = nil
	return append(changes, loglet.Change{Slot: r.slot})
}

// retire ends all work on the log. The caller holds reconciler.turn, and has called leave.
func (p *Partition) retire() {
	p.mu.Lock()
	p.leadership.Store(nil)
	p.inSync.keepAcknowledged()
	p.mu.Unlock()
	p.inSync.forget()
	p.wakeAll()
}

// write calls f with the leadership until it no longer returns a heldError. If epoch is not nil, only that leader
// epoch will do. It waits at most maxHold, and not beyond deadline unless that is zero.
func (p *Partition) write(l *leadership, epoch *int32, deadline time.Time, f func(*leadership) error) (*leadership, error) {
	var timeout <-chan time.Time
	for {
		if epoch != nil && *epoch != l.epoch {
			return nil, p.notLeader()
		}
		err := f(l)
		held, ok := errors.AsType[heldError](err)
		if !ok {
			return l, err
		}
		if timeout == nil {
			p.host.startDeferredSync() // the hold may be waiting for an earlier append of this request
			patience := maxHold
			if !deadline.IsZero() {
				patience = min(patience, time.Until(deadline))
			}
			timeout = time.After(patience)
		}
		if l, err = p.awaitRelease(l, held, timeout); err != nil {
			return nil, err
		}
	}
}

// awaitRelease waits until a write that was held under old may succeed, and returns the leadership to try it with.
func (p *Partition) awaitRelease(old *leadership, held heldError, timeout <-chan time.Time) (*leadership, error) {
	c := make(chan struct{}, 1)
	p.waiters.start.add(c, math.MaxInt64) // only wakeAll reaches it
	defer p.waiters.start.remove(c)
	for {
		if l, err := p.leading(-1); l != old {
			return l, err
		}
		select {
		case <-c:
		case <-held.room:
			return old, nil
		case <-timeout:
			if held.room != nil {
				return nil, protocol.Errorf(protocol.NotEnoughReplicas, "the consensus backend of %s is not keeping up with its writes", p)
			}
			return nil, protocol.Errorf(protocol.NotEnoughReplicas, "%s is still changing its replication", p)
		}
	}
}

// Leader returns a partition's leader and leader epoch; part is the partition in the caller's image. A member of a
// loglet learns of an election before the controller does.
func (m *Manager) Leader(topicID metadata.UUID, partition int32, part *metadata.Partition) (leader, epoch int32) {
	if !part.OnLoglet() {
		return part.Leader, part.LeaderEpoch
	}
	if p, ok := trie.Get(m.partitions.current(), partitionKey{topicID, partition}); ok {
		if l := p.leadership.Load(); l != nil && l.epoch > part.LeaderEpoch && l.leader != metadata.NoLeader {
			return l.leader, l.epoch
		}
	}
	return part.Leader, part.LeaderEpoch
}
