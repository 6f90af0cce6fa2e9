package metadata

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/quorate/quorate/core/cluster/metadata/trie"
)

func (d *Delta) replayTopic(rec TopicRecord) error {
	if rec.Name == "" || rec.ID == (UUID{}) {
		return fmt.Errorf("replay topic: name %q or id %s is empty", rec.Name, rec.ID)
	}
	if _, ok := d.Topic(rec.Name); ok {
		return fmt.Errorf("replay topic: %q already exists", rec.Name)
	}
	if _, ok := d.TopicByID(rec.ID); ok {
		return fmt.Errorf("replay topic: id %s already exists", rec.ID)
	}
	d.putTopic(&Topic{Name: rec.Name, ID: rec.ID})
	return nil
}

func (d *Delta) replayPartition(rec PartitionRecord) error {
	t := d.mutableTopic(rec.TopicID)
	if t == nil {
		return fmt.Errorf("replay partition: unknown topic %s", rec.TopicID)
	}
	if int(rec.Partition) != len(t.Partitions) {
		return fmt.Errorf("replay partition: %s-%d is out of order: the topic has %d partitions", rec.TopicID, rec.Partition, len(t.Partitions))
	}
	p := &Partition{
		Replicas:       rec.Replicas,
		ISR:            rec.ISR,
		Leader:         rec.Leader,
		LeaderEpoch:    rec.LeaderEpoch,
		PartitionEpoch: rec.PartitionEpoch,
		UncleanEpoch:   rec.UncleanEpoch,
		Adding:         rec.Adding,
		Removing:       rec.Removing,
		Slot:           rec.Slot,
		Birth:          rec.Birth,
	}
	p.ELR = p.eligibleAmong(rec.ELR)
	err := d.moveSlot(nil, p.Slot)
	if err == nil {
		err = cmp.Or(p.check(), d.checkMembers(p))
	}
	if err != nil {
		return fmt.Errorf("replay partition %s-%d: %w", rec.TopicID, rec.Partition, err)
	}
	t.Partitions = append(t.Partitions, p)
	return nil
}

func (d *Delta) replayPartitionChange(rec PartitionChangeRecord) error {
	old := d.Partition(rec.TopicID, rec.Partition)
	if old == nil {
		return fmt.Errorf("replay partition change: unknown partition %s-%d", rec.TopicID, rec.Partition)
	}
	p := *old
	if len(rec.Replicas) > 0 {
		p.Replicas = rec.Replicas
	}
	if len(rec.ISR) > 0 {
		p.ISR = rec.ISR
	}
	if rec.Reassignment != nil {
		p.Adding, p.Removing = rec.Reassignment.Adding, rec.Reassignment.Removing
	}
	if rec.Leader != nil && *rec.Leader != p.Leader {
		p.Leader = *rec.Leader
		p.LeaderEpoch++
	}
	p.LeaderEpoch = max(p.LeaderEpoch, rec.MinLeaderEpoch)
	if rec.Unclean {
		p.UncleanEpoch = p.LeaderEpoch
	}
	p.PartitionEpoch++
	err := d.changeSlot(old, &p, rec)
	if err == nil {
		err = cmp.Or(p.check(), d.checkMembers(&p))
	}
	if err != nil {
		return fmt.Errorf("replay partition change %s-%d: %w", rec.TopicID, rec.Partition, err)
	}
	if rec.ELR != nil {
		p.ELR = rec.ELR.Replicas
	}
	p.ELR = p.eligibleAmong(p.ELR)
	d.mutableTopic(rec.TopicID).Partitions[rec.Partition] = &p
	d.buryReplicas(rec, old, &p)
	return nil
}

// eligibleAmong returns those of ids that can be in the ELR, in order of preference.
func (p *Partition) eligibleAmong(ids []int32) (elr []int32) {
	for _, id := range p.Replicas {
		if slices.Contains(ids, id) && !slices.Contains(p.ISR, id) && !p.OnLoglet() {
			elr = append(elr, id)
		}
	}
	return elr
}

// check verifies the partition invariants that every reader relies on.
func (p *Partition) check() error {
	if len(p.Replicas) == 0 || len(p.ISR) == 0 {
		return fmt.Errorf("replicas and ISR must not be empty, but have %d and %d members", len(p.Replicas), len(p.ISR))
	}
	for i, id := range p.Replicas {
		if id < 0 || slices.Contains(p.Replicas[:i], id) {
			return fmt.Errorf("replicas %v include a negative or duplicate id", p.Replicas)
		}
	}
	for i, id := range p.ISR {
		if !slices.Contains(p.Replicas, id) || slices.Contains(p.ISR[:i], id) {
			return fmt.Errorf("ISR %v has duplicates or is not a subset of replicas %v", p.ISR, p.Replicas)
		}
	}
	if p.Leader != NoLeader && !slices.Contains(p.ISR, p.Leader) {
		return fmt.Errorf("leader %d is not in ISR %v", p.Leader, p.ISR)
	}
	for _, ids := range [][]int32{p.Adding, p.Removing} {
		for i, id := range ids {
			if !slices.Contains(p.Replicas, id) || slices.Contains(ids[:i], id) {
				return fmt.Errorf("the adding list %v or removing list %v has duplicates or is not a subset of replicas %v", p.Adding, p.Removing, p.Replicas)
			}
		}
	}
	if p.LeaderEpoch < 0 || p.PartitionEpoch < 0 {
		return fmt.Errorf("leader epoch %d or partition epoch %d is negative", p.LeaderEpoch, p.PartitionEpoch)
	}
	return nil
}

func (d *Delta) replayRemoveTopic(rec RemoveTopicRecord) error {
	t, ok := d.TopicByID(rec.ID)
	if !ok {
		return fmt.Errorf("replay topic removal: unknown topic %s", rec.ID)
	}
	for _, p := range t.Partitions {
		if err := d.moveSlot(p.Slot, nil); err != nil {
			return err
		}
	}
	d.next.topics, d.next.names = trie.Without(d.next.topics, t.ID), trie.Without(d.next.names, topicName(t.Name))
	d.putConfig(ConfigResource{Type: TopicResource, Name: t.Name}, nil)
	d.removeTiers(t)
	d.next.mirrors.forget(t)
	d.addTombstone(TombstoneRecord{TopicID: t.ID, Partition: WholeTopic})
	return nil
}

func (d *Delta) replayConfig(rec ConfigRecord) error {
	switch rec.Resource.Type {
	case TopicResource:
		if _, ok := d.Topic(rec.Resource.Name); !ok {
			return fmt.Errorf("replay config %q: unknown topic %q", rec.Name, rec.Resource.Name)
		}
	case BrokerResource, ClientMetricsResource, GroupResource:
	default:
		return fmt.Errorf("replay config %q: unknown resource type %d", rec.Name, rec.Resource.Type)
	}
	if rec.Name == "" {
		return fmt.Errorf("replay config of %q: the setting name is empty", rec.Resource.Name)
	}
	if rec.Resource == FilesResource {
		if err := d.next.files.replay(rec); err != nil {
			return err
		}
	}
	values := clone(d.Config(rec.Resource))
	if rec.Value != nil {
		values[rec.Name] = *rec.Value
	} else {
		delete(values, rec.Name)
	}
	d.putConfig(rec.Resource, values)
	return nil
}
