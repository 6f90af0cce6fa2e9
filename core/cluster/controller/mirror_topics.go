package controller

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

// followTopics creates and updates the copies of topics, and returns why it could not for some.
func (d mirrorDecider) followTopics(topics []SourceTopic) (refused []string) {
	for _, theirs := range topics {
		var err error
		switch ours, exists := d.img.Topic(theirs.Name); {
		case d.img.HasMirrorMark(d.mark(metadata.PromotedMark, theirs.Name, false).MirrorMark):
		case exists:
			err = d.update(ours, theirs)
		default:
			err = d.create(theirs)
		}
		if err != nil {
			refused = append(refused, fmt.Sprintf("topic %s: %s", theirs.Name, *cmp.Or(protocol.MessageOf(err), new(err.Error()))))
		}
	}
	return refused
}

// create makes a topic that is read-only from the start.
func (d mirrorDecider) create(theirs SourceTopic) error {
	brokers := int32(len(slices.Collect(d.img.Brokers())))
	topic := kmsg.CreateTopicsRequestTopic{
		Topic: theirs.Name, NumPartitions: min(theirs.Partitions, int32(d.topics.maxPartitions)),
		ReplicationFactor: cmp.Or(int16(d.mirror.ReplicationFactor), max(d.topics.defaultFactor(theirs.Name), int16(min(theirs.Replicas, brokers)))),
	}
	for _, setting := range theirs.Settings {
		name, value, _ := strings.Cut(setting, "=")
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: &value})
	}
	var created kmsg.CreateTopicsResponseTopic
	return d.topics.createTopic(topic, false, &created, &metadata.MirrorTopic{Source: d.mirror.Source, SourceID: theirs.ID, Settings: theirs.Settings})
}

// update adds the source's new partitions, and the settings that have changed there.
func (d mirrorDecider) update(ours *metadata.Topic, theirs SourceTopic) error {
	how, _ := d.img.MirrorTopic(ours.ID)
	if how.Source != d.mirror.Source || how.SourceID != (metadata.UUID{}) && how.SourceID != theirs.ID {
		return protocol.Errorf(protocol.TopicAlreadyExists, "another topic here has that name")
	}
	if have := len(ours.Partitions); int(theirs.Partitions) > have {
		added, err := d.topics.addedPartitions(ours, kmsg.CreatePartitionsRequestTopic{Count: min(theirs.Partitions, int32(have+d.topics.maxPartitions))})
		if err != nil {
			return err
		}
		if err := d.draft.stage(added...); err != nil {
			return err
		}
	}
	return d.copySettings(ours.Name, how, theirs)
}

// RefusedSetting precedes a second copy of a setting in MirrorTopic.Settings that has yet to take effect here.
const RefusedSetting = "refused:"

// copySettings records the source's settings even if they are refused, because the copier must know whether the source compacts.
func (d mirrorDecider) copySettings(topic string, how metadata.MirrorTopic, theirs SourceTopic) (refusal error) {
	alter := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic}
	var marks []string
	for _, setting := range theirs.Settings {
		if name, value, _ := strings.Cut(setting, "="); !slices.Contains(how.Settings, setting) || slices.Contains(how.Settings, RefusedSetting+setting) {
			alter.Configs = append(alter.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: &value})
			marks = append(marks, RefusedSetting+setting)
		}
	}
	resp := d.settings.incrementalAlterConfigs(&kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{alter}})
	if r := resp.Resources[0]; r.ErrorCode != 0 {
		refusal = protocol.Errorf(protocol.ErrorCode(r.ErrorCode), "its settings at the source conflict with those here; alter one of them: %s", *cmp.Or(r.ErrorMessage, new("refused")))
		theirs.Settings = slices.Concat(theirs.Settings, marks)
	}
	if how.SourceID == theirs.ID && slices.Equal(how.Settings, theirs.Settings) {
		return refusal
	}
	how.SourceID, how.Settings = theirs.ID, theirs.Settings
	return cmp.Or(d.draft.stage(metadata.MirrorTopicRecord{MirrorTopic: how}), refusal)
}
