package controller

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/election"
	"github.com/quorate/quorate/core/cluster/logletreport"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

// orphanTrusted is how long a member's report that it has no leader counts. Members repeat it more often.
const orphanTrusted = 3 * time.Second

// orphans holds the members that know of no leader, by loglet and broker. The term's goroutine owns it.
type orphans map[consensus.GroupID]map[int32]orphan

type orphan struct {
	*logletreport.State
	broker int32
	epoch  int64 // the broker's
	at     time.Time
}

// copyOf returns the member's log of a slot. A member that has not opened it reports none.
func (o orphan) copyOf(slot uint32) (election.Copy, bool) {
	n, ok := slices.BinarySearchFunc(o.Copies, slot, func(c logletreport.SlotCopy, slot uint32) int { return cmp.Compare(c.Slot, slot) })
	if !ok {
		return election.Copy{}, false
	}
	return o.Copies[n].Copy, true
}

// rolledBack reports whether the member keeps its group closed, because its disk is an older copy.
func (o orphan) rolledBack() bool {
	return slices.ContainsFunc(o.Copies, func(c logletreport.SlotCopy) bool { return c.LossRisk == election.RolledBack })
}

// mostComplete returns the survivor that has the most of a partition.
func mostComplete(survivors []orphan, p *metadata.Partition) int32 {
	return slices.MaxFunc(survivors, func(a, b orphan) int {
		ofA, okA := a.copyOf(p.Slot.Number)
		ofB, okB := b.copyOf(p.Slot.Number)
		if !okA || !okB {
			return cmp.Compare(a.Records, b.Records)
		}
		return election.Compare(ofA, ofB)
	}).broker
}

// noteOrphan remembers a member without a leader. Once the loglet counts as abandoned, it holds the unclean elections
// that topics allow. If the loglet is defunct, it holds them for all topics.
func (d *logletDecider) noteOrphan(broker int32, l *metadata.Loglet, s *logletreport.State) {
	if d.orphans[l.ID] == nil {
		d.orphans[l.ID] = map[int32]orphan{}
	}
	b, _ := d.draft.delta.Broker(broker)
	d.orphans[l.ID][broker] = orphan{s, broker, b.Epoch, d.draft.now}
	survivors, err := d.survivors(l)
	defunct := d.defunct(l, survivors)
	if !s.Abandoned && !defunct || err != nil {
		return
	}
	carried := func(p *metadata.Partition) bool { return p.OnLoglet() && p.Slot.Loglet == l.ID }
	for topic := range d.draft.delta.Snapshot().Topics() {
		if !slices.ContainsFunc(topic.Partitions, carried) || !defunct && !d.draft.topicConfig(topic.Name).UncleanLeaderElection() {
			continue
		}
		for n, p := range topic.Partitions {
			if carried(p) {
				d.draft.must(d.abandon(topic, int32(n), mostComplete(survivors, p)))
			}
		}
	}
}

// defunct reports whether there is nothing left to wait for: every member has reported, and too few can still vote
// to elect a leader. If those are all out of sync, the loss is certain, and an operator has to accept it.
func (d *logletDecider) defunct(l *metadata.Loglet, survivors []orphan) bool {
	voters, inSync := 0, false
	for _, o := range survivors {
		if d.draft.delta.HasDisk(l, o.broker) && !o.rolledBack() {
			voters, inSync = voters+1, inSync || slices.Contains(l.InSync, o.broker)
		}
	}
	return len(survivors) == len(l.Members) && voters < metadata.Majority(len(l.Members)) && (voters == 0 || inSync)
}

// survivors returns the live members of a loglet without a leader. All must have said that they know of none; otherwise
// this is only an election. Brokers that can no longer vote compete too. They never report the loglet as abandoned,
// so only an operator's election lets them take the place of members that are all down.
func (d *logletDecider) survivors(l *metadata.Loglet) (live []orphan, _ error) {
	var former []orphan
	for _, id := range l.Brokers() {
		o, ok := d.orphans[l.ID][id]
		b, registered := d.draft.delta.Broker(id)
		fresh := ok && l.Leader == metadata.NoLeader && d.draft.now.Sub(o.at) <= orphanTrusted && registered && b.Epoch == o.epoch
		switch {
		case !up(d.draft.delta, id):
		case !d.draft.delta.HasDisk(l, id):
			if fresh {
				former = append(former, o)
			}
		case !fresh:
			return nil, protocol.Errorf(protocol.EligibleLeadersNotAvailable, "%s may still elect a leader among brokers %v: try again in a few seconds.", l.Backend, l.Brokers())
		case o.Unread:
			return nil, protocol.Errorf(protocol.EligibleLeadersNotAvailable, "Broker %d has yet to read its log of %s: try again in a few seconds.", id, l.Backend)
		default:
			live = append(live, o)
		}
	}
	if live = append(live, former...); len(live) == 0 {
		return nil, protocol.Errorf(protocol.EligibleLeadersNotAvailable, "None of brokers %v is alive and has reported its records.", l.Brokers())
	}
	return live, nil
}

// abandon returns the record that takes a partition off its loglet without a seal. Members that the controller cannot
// hear may have used further leader epochs, so it skips all of those.
func (d *logletDecider) abandon(topic *metadata.Topic, partition, leader int32) metadata.PartitionChangeRecord {
	p := topic.Partitions[partition]
	d.log.Warn("unclean leader election ends a loglet; acknowledged records that the new leader lacks are lost",
		"topic", topic.Name, "partition", partition, "loglet", uint64(p.Slot.Loglet), "leader", leader)
	return metadata.PartitionChangeRecord{
		TopicID: topic.ID, Partition: partition, Slot: &metadata.Slot{}, ISR: []int32{leader}, Leader: &leader,
		MinLeaderEpoch: p.LeaderEpoch + metadata.MaxUnrecordedTerms + 1, Unclean: true,
	}
}

// electOnLoglet is electOne for a partition whose loglet decides who leads.
func (d *logletDecider) electOnLoglet(topic *metadata.Topic, partition int32, kind int8) error {
	p := topic.Partitions[partition]
	l, _ := d.draft.delta.Loglet(p.Slot.Loglet)
	switch {
	case kind == preferredElection && p.Leader == p.Replicas[0], kind == uncleanElection && p.Leader != metadata.NoLeader:
		return errNoElection()
	case kind == preferredElection:
		if p.Replicas[0] != l.Members[0].BrokerID && preferredIsReady(d.draft.delta, p) {
			return nil // the partition is leaving, and release makes it the leader
		}
		if p.Replicas[0] != l.Members[0].BrokerID || !d.returnLoglet(l) {
			return errPreferredUnavailable(topic.Name, partition, p)
		}
		return nil
	}
	survivors, err := d.survivors(l)
	if err != nil {
		return err
	}
	return d.draft.stage(d.abandon(topic, partition, mostComplete(survivors, p)))
}
