package metadata

import (
	"errors"
	"fmt"
	"slices"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata/trie"
)

func (d *Delta) replayOffers(rec OffersRecord) error {
	b, ok := d.Broker(rec.Broker)
	if !ok {
		return fmt.Errorf("replay offers: broker %d is not registered", rec.Broker)
	}
	changed := *b
	changed.Offers = rec.Offers
	d.mutableBrokers()[rec.Broker] = &changed
	return nil
}

func (d *Delta) replayLoglet(rec LogletRecord) error {
	next := rec.Loglet
	old, exists := d.Loglet(next.ID)
	if err := next.check(old, d.NextLoglet()); err != nil {
		return fmt.Errorf("replay loglet %d: %w", next.ID, err)
	}
	next.Partitions = 0
	if exists {
		next.Partitions, next.Slots = old.Partitions, old.Slots
	}
	d.mutableLoglets()[next.ID] = &next
	d.next.nextLoglet = max(d.next.nextLoglet, next.ID+1)
	if exists && old.Slots > 0 && (old.Terms != next.Terms || old.Leader != next.Leader || !slices.Equal(old.InSync, next.InSync)) {
		d.followLoglet(&next, next.Terms-old.Terms)
	}
	return nil
}

// check verifies a loglet that replaces old, which is nil for a new one.
func (l *Loglet) check(old *Loglet, unused consensus.GroupID) error {
	brokers := l.Brokers()
	switch {
	case l.Backend == "" || len(brokers) == 0 || len(slices.Compact(slices.Sorted(slices.Values(brokers)))) != len(brokers):
		return fmt.Errorf("backend %q or members %v are missing or repeated", l.Backend, brokers)
	case old == nil && l.ID < unused:
		return errors.New("the id has been used before")
	case old != nil && (old.Backend != l.Backend || !slices.Equal(old.Members, l.Members)):
		return errors.New("its backend and members cannot change")
	case l.Terms < 0 || old != nil && (l.Terms < old.Terms || old.Formed && !l.Formed):
		return errors.New("it cannot go back in time")
	case l.Formed && len(l.InSync) == 0, l.Leader != NoLeader && !slices.Contains(l.InSync, l.Leader):
		return fmt.Errorf("the members in sync, %v, are empty or lack the leader %d", l.InSync, l.Leader)
	}
	for n, id := range l.InSync {
		if !slices.Contains(brokers, id) || slices.Contains(l.InSync[:n], id) {
			return fmt.Errorf("the members in sync, %v, have duplicates or are not a subset of %v", l.InSync, brokers)
		}
	}
	return nil
}

// followLoglet gives the partitions on a loglet its leader and members in sync, so that an election takes one record.
func (d *Delta) followLoglet(l *Loglet, newTerms int32) {
	on := func(p *Partition) bool { return p.OnLoglet() && p.Slot.Loglet == l.ID }
	for t := range trie.Values(d.next.topics) { // the trie is immutable, so this is unaffected by the changes
		if !slices.ContainsFunc(t.Partitions, on) {
			continue
		}
		partitions := d.mutableTopic(t.ID).Partitions
		for n, old := range partitions {
			if on(old) {
				p := *old
				p.Leader, p.ISR = l.Leader, l.InSync
				p.LeaderEpoch += newTerms
				p.PartitionEpoch++
				partitions[n] = &p
			}
		}
	}
}

func (d *Delta) replayRemoveLoglet(rec RemoveLogletRecord) error {
	l, ok := d.Loglet(rec.ID)
	if !ok || l.Partitions > 0 {
		return fmt.Errorf("replay loglet removal: loglet %d is unknown or not empty", rec.ID)
	}
	delete(d.mutableLoglets(), rec.ID)
	return nil
}

func (d *Delta) replayLogletID(rec LogletIDRecord) error {
	if rec.Next < d.NextLoglet() {
		return fmt.Errorf("replay loglet id: next id %d is below the current value %d", rec.Next, d.NextLoglet())
	}
	d.next.nextLoglet = rec.Next
	return nil
}

// changeSlot applies what rec says about loglets to p, the changed copy of old.
func (d *Delta) changeSlot(old, p *Partition, rec PartitionChangeRecord) error {
	if rec.Slot != nil {
		if p.Slot = rec.Slot; *rec.Slot == (Slot{}) {
			p.Slot = nil
		}
	}
	switch {
	case old.OnLoglet() && p.OnLoglet():
		if was := (Slot{old.Slot.Loglet, p.Slot.Stage, old.Slot.Number, old.Slot.Offset}); *p.Slot != was || p.Slot.Stage < old.Slot.Stage {
			return errors.New("it cannot change its slot without leaving the loglet")
		}
		if p.LeaderEpoch != old.LeaderEpoch || !slices.Equal(p.ISR, old.ISR) {
			return errors.New("its loglet decides its leader")
		}
	case old.OnLoglet() && p.LeaderEpoch <= old.LeaderEpoch:
		return errors.New("it cannot leave its loglet without a new leader epoch")
	case p.OnLoglet():
		l, ok := d.Loglet(p.Slot.Loglet)
		if !ok || !l.Formed || p.Slot.Number != l.Slots+1 {
			return fmt.Errorf("loglet %d is not formed, or slot %d is not its next one", p.Slot.Loglet, p.Slot.Number)
		}
		p.Leader, p.ISR = l.Leader, l.InSync
		p.LeaderEpoch++
	}
	return d.moveSlot(old.Slot, p.Slot)
}

// moveSlot keeps the loglets' counts in step with a partition's slot. Either may be nil.
func (d *Delta) moveSlot(from, to *Slot) error {
	if from == to {
		return nil
	}
	if to != nil {
		l, ok := d.Loglet(to.Loglet)
		if !ok || to.Stage < Joining || to.Stage > Leaving || to.Offset < 0 || to.Stage != Joining && (!l.Formed || to.Number == 0) {
			return fmt.Errorf("slot %+v is invalid, or its loglet is unknown", *to)
		}
		changed := *l
		changed.Partitions, changed.Slots = l.Partitions+1, max(l.Slots, to.Number)
		d.mutableLoglets()[l.ID] = &changed
	}
	if from != nil {
		changed := *d.next.loglets[from.Loglet]
		changed.Partitions--
		d.mutableLoglets()[changed.ID] = &changed
	}
	return nil
}

// checkMembers verifies that a partition has a replica on every member of its loglet.
func (d *Delta) checkMembers(p *Partition) error {
	if !p.OnLoglet() {
		return nil
	}
	for _, m := range d.next.loglets[p.Slot.Loglet].Members {
		if !slices.Contains(p.Replicas, m.BrokerID) {
			return fmt.Errorf("replicas %v lack broker %d, a member of loglet %d", p.Replicas, m.BrokerID, p.Slot.Loglet)
		}
	}
	return nil
}

// mutableLoglets returns the loglet map, cloning it on first write.
func (d *Delta) mutableLoglets() map[consensus.GroupID]*Loglet {
	if !d.owned.loglets {
		d.next.loglets, d.owned.loglets = clone(d.next.loglets), true
	}
	return d.next.loglets
}
