package loglet

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/logletreport"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/sleep"
)

// maxRescue bounds the wait for a backend to stop, and for the partitions to be synced afterwards.
const maxRescue = time.Minute

// A spell is a time during which a member has no leader. The member then prepares for an unclean election.
type spell struct {
	began    time.Time
	heard    atomic.Bool // by a controller; without one there can be no election
	searched atomic.Bool // the backend's log has been read, as far as that is possible
	// drained is nil, or has the slots whose partitions have all of that log's records durably.
	drained atomic.Pointer[map[uint32]bool]
}

// noteDrained records the outcome of a search for the records of these slots.
func (s *spell) noteDrained(slots []Change, complete bool) {
	drained := map[uint32]bool{}
	for _, c := range slots {
		drained[c.Slot.Number] = complete
	}
	s.drained.Store(&drained)
}

// hasDrained reports whether the log holds no record of a slot that its partition lacks. Any goroutine may call it.
func (m *member) hasDrained(slot uint32) bool {
	spell := m.spell.Load()
	if spell == nil {
		return false
	}
	drained := spell.drained.Load()
	return drained != nil && (*drained)[slot]
}

// reviewSpell begins or ends a spell. It returns the spell once that is longer than an ordinary election. A leader that
// is not in the metadata lacks a partition, and may be of no use to a member that lacks one too.
func (m *member) reviewSpell(now time.Time) *spell {
	current := m.spell.Load()
	useful := m.machine.lack == nil || m.loglet.Leader != metadata.NoLeader
	switch {
	case m.view.Leader != metadata.NoLeader && useful:
		m.spell.Store(nil)
	case current == nil:
		m.spell.Store(&spell{began: now})
	case now.Sub(current.began) >= 2*m.cfg.ReportInterval:
		return current
	}
	return nil
}

// describeOrphan adds what an unclean election needs to s.
func (m *member) describeOrphan(s *logletreport.State, now time.Time) {
	spell := m.spell.Load()
	s.Unread = m.view.Leader == metadata.NoLeader && !spell.searched.Load() // first, because the search extends the copies
	s.Records = m.machine.records()
	s.Abandoned = now.Sub(spell.began) > m.cfg.MaxLagTime
	for _, slot := range byNumber(m.machine.slots) {
		s.Copies = append(s.Copies, logletreport.SlotCopy{Slot: slot.Slot.Number, Copy: slot.Partition.Copy()})
	}
}

// rescue does what a member without a leader can do alone. Both steps may restart the backend, which costs an election
// in its other loglets, so they wait until they are likely to be needed.
func (m *member) rescue(now time.Time) {
	spell, backend, applied := m.spell.Load(), m.backend, m.machine.index
	live := slices.DeleteFunc(m.loglet.Brokers(), func(id int32) bool { return !up(m.img, id) || !m.img.HasDisk(m.loglet, id) })
	hopeless := slices.Contains(live, m.cfg.BrokerID) && len(live) < metadata.Majority(len(m.loglet.Members))
	switch {
	case m.broken == nil && m.feed.misdirected():
		m.outbox.toProcess.post(func(ctx context.Context) {
			if m.feed.misdirected() {
				m.log.Info("restarting the backend with the members' new addresses")
				m.feed.process.whileStopped(ctx, func() {})
			}
		})
	case m.loglet.Leader != metadata.NoLeader: // there will be no unclean election, and the log may grow
		spell.searched.Store(false)
		spell.drained.Store(nil)
	case !spell.searched.Load():
		mayStop := spell.heard.Load() && (hopeless || now.Sub(spell.began) > m.cfg.behindAfter()/2)
		// A broken member may have stopped within its last entry, and one that lacks a partition has skipped records.
		broken, lacking := m.broken != nil, m.machine.lack != nil
		var slots []Change
		for _, s := range byNumber(m.machine.slots) {
			slots = append(slots, s.Change)
		}
		m.drainedAt = applied
		m.outbox.toProcess.post(func(ctx context.Context) {
			switch {
			case spell.searched.Load():
				return
			case len(slots) > 0 && onStore(backend): // this node has no log to read, and may not have seen the end of the store's
			case len(slots) == 0 || !broken && m.endsAt(ctx, backend, applied):
				synced := syncAll(ctx, slots) == nil // a partition reports its own failure
				spell.noteDrained(slots, synced && !broken && !lacking)
			case !mayStop || !m.search(ctx, spell, slots):
				return
			}
			spell.searched.Store(true)
		})
	}
}

// endsAt reports whether the backend, which may be nil, is known to have no entry after index.
func (m *member) endsAt(ctx context.Context, backend Backend, index uint64) bool {
	if backend == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, m.cfg.silentAfter())
	defer cancel()
	status, err := backend.Status(ctx, m.id)
	return err == nil && status.LastIndex == index
}

// search copies the records in the backend's log to the partitions. If the loglet finds a leader after all, they are
// treated like a deposed leader's appends. It returns false if it has to be repeated.
func (m *member) search(ctx context.Context, spell *spell, slots []Change) bool {
	open := m.node.Salvager(m.feed.process.name)
	if open == nil {
		return true
	}
	var err error
	if !m.feed.process.whileStopped(ctx, func() { err = salvageInto(slots, open, m.id) }) {
		return false
	}
	// Even after an error, the partitions compete in the election with what they have received, so that must be durable.
	err = errors.Join(err, syncAll(ctx, slots))
	spell.noteDrained(slots, err == nil)
	if err != nil && ctx.Err() == nil {
		m.log.Warn("cannot read the log of a loglet without a leader; an unclean election would set it aside, and lose the records that only it has", "error", err)
	}
	return true
}

// syncAll makes the partitions durable, so that the backend's log may be destroyed.
func syncAll(ctx context.Context, slots []Change) (err error) {
	for _, s := range slots {
		err = errors.Join(err, s.Partition.Sync(ctx, s.Partition.Copy().End))
	}
	return err
}

func salvageInto(slots []Change, open Salvager, g consensus.GroupID) error {
	partitions := map[uint32]Partition{}
	for _, s := range slots {
		partitions[s.Slot.Number] = s.Partition
	}
	var misfit error
	err := open(g, func(slot uint32, batches []byte) error {
		if p := partitions[slot]; p != nil {
			if err := p.Salvage(batches); err != nil { // the other partitions may still fit
				misfit = err
				delete(partitions, slot)
			}
		}
		return nil
	})
	return errors.Join(err, misfit)
}

// runFormer replaces run for a broker that has lost its replica of the loglet, but perhaps not its partitions. It touches neither them
// nor the backend, and only offers them to an unclean election.
func (m *member) runFormer(ctx context.Context) {
	partitions := map[uint32]Partition{}
	for ; ctx.Err() == nil; sleep.For(ctx, m.cfg.ReportInterval) {
		_, l, changes := m.inbox.take()
		for number, c := range changes {
			partitions[number] = c.Partition
			if c.Partition == nil {
				delete(partitions, number)
			}
		}
		if l.Leader != metadata.NoLeader {
			continue
		}
		s := logletreport.State{Loglet: m.id}
		for _, number := range slices.Sorted(maps.Keys(partitions)) {
			s.Copies = append(s.Copies, logletreport.SlotCopy{Slot: number, Copy: partitions[number].Copy()})
		}
		limited, cancel := context.WithTimeout(ctx, m.cfg.silentAfter())
		if err := m.report(limited, logletreport.Report{State: &s}); err != nil {
			m.log.Debug("cannot report a loglet to the controller", "error", err)
		}
		cancel()
	}
}
