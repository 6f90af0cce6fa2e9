package controller

import (
	"cmp"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/adminrpc/backups"
)

// restoreDecider decides one step of a restore from a backup.
type restoreDecider struct {
	deciders
	draft *draft
	img   *metadata.Image // before the step
}

func (d restoreDecider) decide(a *mirrorAsk) (err error) {
	c := a.change.Restore
	if c == nil {
		return protocol.Errorf(protocol.PolicyViolation, "the topic is being restored; repeat 'quorate backup restore' to finish it")
	}
	if c.DryRun {
		c = &backups.Change{Add: c.Add, Begin: c.Begin, DryRun: true}
	}
	if a.refused, err = d.addAll(c.Add, c.DryRun); err != nil {
		return err
	}
	if len(c.Begin) > 0 && !c.DryRun {
		if err := d.prepareMirror(); err != nil {
			return err
		}
	}
	for _, t := range c.Begin {
		if err := d.begin(t, c.DryRun); err != nil {
			return protocol.Errorf(protocol.CodeOf(err), "topic %s: %s", t.Name, refusalText(err))
		}
	}
	for _, t := range c.Finish {
		if err := d.finish(t); err != nil {
			return err
		}
	}
	return nil
}

func refusalText(err error) string { return *cmp.Or(protocol.MessageOf(err), new(err.Error())) }

func (d restoreDecider) prepareMirror() error {
	for _, mark := range d.img.StaleRestoredMarks() {
		d.draft.must(metadata.MirrorMarkRecord{MirrorMark: mark, Remove: true})
	}
	return d.draft.stage(metadata.MirrorRecord{Source: metadata.RestoreSource})
}

// begin creates a read-only topic, or updates the settings of one that the same restore has created.
func (d restoreDecider) begin(t backups.Topic, dryRun bool) (err error) {
	if settings.IsInternalTopic(t.Name) {
		return protocol.Errorf(protocol.InvalidTopicException, "an internal topic cannot be restored")
	}
	topic := kmsg.CreateTopicsRequestTopic{Topic: t.Name, NumPartitions: min(t.Partitions, int32(d.topics.maxPartitions)), ReplicationFactor: t.Replicas}
	if len(t.Assignment) > 0 {
		if len(t.Assignment) != int(t.Partitions) {
			return protocol.Errorf(protocol.InvalidReplicaAssignment, "the assignment has %d partitions instead of %d", len(t.Assignment), t.Partitions)
		}
		for n, replicas := range t.Assignment[:topic.NumPartitions] {
			topic.ReplicaAssignment = append(topic.ReplicaAssignment, kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: int32(n), Replicas: replicas})
		}
		topic.NumPartitions, topic.ReplicationFactor = -1, -1
	}
	var changes []change
	for _, name := range slices.Sorted(maps.Keys(t.Settings)) {
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: new(t.Settings[name])})
		changes = append(changes, change{name: name, value: new(t.Settings[name])})
	}
	if d.hasBegun(t) {
		err = d.settings.alterConfig(metadata.ResourceOf(metadata.TopicResource, t.Name), changes, map[metadata.ConfigResource]bool{}, dryRun)
	} else {
		how := &metadata.MirrorTopic{Source: metadata.RestoreSource, Settings: []string{t.Origin}}
		err = d.topics.createTopic(topic, dryRun, &kmsg.CreateTopicsResponseTopic{}, how)
	}
	if err != nil || dryRun {
		return err
	}
	return d.grow(t)
}

func (d restoreDecider) hasBegun(t backups.Topic) bool {
	ours, exists := d.img.Topic(t.Name)
	if !exists {
		return false
	}
	origin, restoring := d.img.RestoreOrigin(ours.ID)
	return restoring && origin == t.Origin
}

// grow adds as many of the missing partitions as one request may. The command repeats the step for the rest.
func (d restoreDecider) grow(t backups.Topic) error {
	ours, existed := d.img.Topic(t.Name)
	if !existed || len(ours.Partitions) >= int(t.Partitions) {
		return nil
	}
	more := kmsg.CreatePartitionsRequestTopic{Count: min(t.Partitions, int32(len(ours.Partitions)+d.topics.maxPartitions))}
	if len(t.Assignment) > 0 {
		for _, replicas := range t.Assignment[len(ours.Partitions):more.Count] {
			more.Assignment = append(more.Assignment, kmsg.CreatePartitionsRequestTopicAssignment{Replicas: replicas})
		}
	}
	added, err := d.topics.addedPartitions(ours, more)
	if err != nil {
		return err
	}
	return d.draft.stage(added...)
}

// finish hands a topic to clients. The new leader epochs fence the restore's late appends.
func (d restoreDecider) finish(c backups.Complete) error {
	t, exists := d.img.TopicByID(c.ID)
	sameEpoch := func(p *metadata.Partition, epoch int32) bool { return p.LeaderEpoch == epoch }
	switch {
	case !exists:
		return protocol.Errorf(protocol.InvalidRequest, "a topic was deleted during its restore")
	case !d.draft.delta.IsRestoring(t.ID): // the step is repeated
		return nil
	case !slices.EqualFunc(t.Partitions, c.LeaderEpochs, sameEpoch):
		return protocol.Errorf(protocol.NotLeaderOrFollower, "a leader of %s has just changed", t.Name)
	}
	origin, _ := d.img.RestoreOrigin(t.ID)
	records := []metadata.Record{
		metadata.MirrorTopicRecord{TopicID: t.ID, Source: metadata.RestoreSource, Remove: true},
		metadata.MirrorMarkRecord{MirrorMark: metadata.RestoredMark(t.ID, origin)},
	}
	for n, p := range t.Partitions {
		records = append(records, metadata.PartitionChangeRecord{TopicID: t.ID, Partition: int32(n), MinLeaderEpoch: p.LeaderEpoch + 1})
	}
	return d.draft.stage(records...)
}
