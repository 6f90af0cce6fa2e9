package controller

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/protocol"
)

// deleteTopics answers DeleteTopics (key 20): one result per topic, in order.
// Version 6 names topics by name or by id (KIP-516). A topic that is given more than once is not deleted.
func (d *topicDecider) deleteTopics(req *kmsg.DeleteTopicsRequest) *kmsg.DeleteTopicsResponse {
	resp := kmsg.NewPtrDeleteTopicsResponse()
	wanted := req.Topics
	for _, name := range req.TopicNames {
		t := kmsg.NewDeleteTopicsRequestTopic()
		t.Topic = &name
		wanted = append(wanted, t)
	}
	times := map[topicReference]int{}
	references := make([]topicReference, len(wanted))
	for i, t := range wanted {
		references[i] = referenceOf(d.draft.delta, t)
		times[references[i]]++
	}
	for i, t := range wanted {
		n := times[references[i]]
		if n == 0 {
			continue // already answered
		}
		delete(times, references[i])
		out := kmsg.NewDeleteTopicsResponseTopic()
		out.Topic, out.TopicID = t.Topic, t.TopicID
		topic, err := findTopic(d.draft.delta, t.Topic, t.TopicID)
		if err == nil {
			out.Topic, out.TopicID = &topic.Name, topic.ID
		}
		switch {
		case d.deletionDisabled() && (err != nil || !d.draft.delta.IsRestoring(topic.ID)): // that one has only a backup's records
			err = errDeletionDisabled(req.Version >= knowsDeletionDisabled)
		case n > 1:
			err = protocol.Errorf(protocol.InvalidRequest, "the request names this topic more than once")
		case err == nil:
			err = d.deleteTopic(topic, hasTag(&req.UnknownTags, acceptLossTag))
		}
		out.ErrorCode, out.ErrorMessage = result(err)
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}

// knowsDeletionDisabled is the first version of DeleteTopics with TOPIC_DELETION_DISABLED (KIP-322).
const knowsDeletionDisabled = 3

func (d *topicDecider) deletionDisabled() bool {
	return !d.draft.brokerConfig().Bool("delete.topic.enable")
}

func errDeletionDisabled(knowsCode bool) error {
	code := protocol.InvalidRequest
	if knowsCode {
		code = protocol.TopicDeletionDisabled
	}
	return protocol.Errorf(code, "Topic deletion is disabled. To allow it, run 'quorate broker config set delete.topic.enable=true'.")
}

// acceptLossTag is the empty tagged field with which a DeleteTopics request may delete internal topics.
const acceptLossTag = 10110

// AcceptLoss lets a request delete internal topics. That is the only way to change their number of partitions, or to
// discard one whose replicas are lost.
func AcceptLoss(req *kmsg.DeleteTopicsRequest) { req.UnknownTags.Set(acceptLossTag, []byte{}) }

func (d *topicDecider) deleteTopic(topic *metadata.Topic, acceptLoss bool) error {
	t, internal := settings.FindInternalTopic(topic.Name)
	if internal && !acceptLoss {
		return protocol.Errorf(protocol.InvalidTopicException, "%s is an internal topic, and holds %s; to lose that, run: quorate topic delete %[1]s --accept-loss", t.Name, t.Holds)
	}
	err := d.draft.stage(metadata.RemoveTopicRecord{ID: topic.ID})
	if internal && err == nil {
		d.draft.log.Warn("deleting an internal topic", "topic", t.Name, "holds", t.Holds)
	}
	return err
}

// topicReference is equal for two mentions of the same topic, whether or not it exists.
type topicReference struct {
	name string
	id   metadata.UUID
}

func referenceOf(d *metadata.Delta, t kmsg.DeleteTopicsRequestTopic) topicReference {
	if topic, err := findTopic(d, t.Topic, t.TopicID); err == nil {
		return topicReference{id: topic.ID}
	}
	if t.Topic == nil {
		return topicReference{id: t.TopicID}
	}
	return topicReference{*t.Topic, t.TopicID}
}

func findTopic(d *metadata.Delta, name *string, id metadata.UUID) (*metadata.Topic, error) {
	byID := id != metadata.UUID{}
	switch {
	case name != nil && byID:
		return nil, protocol.Errorf(protocol.InvalidRequest, "You may not specify both topic name and topic id.")
	case name != nil:
		if t, ok := d.Topic(*name); ok {
			return t, nil
		}
		return nil, protocol.Errorf(protocol.UnknownTopicOrPartition, "This server does not host this topic-partition.")
	case byID:
		if t, ok := d.TopicByID(id); ok {
			return t, nil
		}
		return nil, protocol.Errorf(protocol.UnknownTopicID, "This server does not host this topic ID.")
	default:
		return nil, protocol.Errorf(protocol.InvalidRequest, "Neither topic name nor id were specified.")
	}
}
