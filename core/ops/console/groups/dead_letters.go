package groups

import (
	"context"

	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/ops/console/frame"
)

// deadLetters is the topic for a share group's dead letters.
type deadLetters struct {
	Topic  string
	URL    string // empty if the topic does not exist
	Remark string // a sentence, if the topic cannot take them as it is
}

func askDeadLetters(ctx context.Context, r *frame.Request, group string) *deadLetters {
	if !r.May(acl.DescribeConfigs, groupNamed(group)) {
		return nil
	}
	all, err := adminclient.GroupSettings(ctx, r.Local(), group)
	if err != nil {
		r.Missing("Dead-letter topic", err)
	}
	return describeDeadLetters(r, adminclient.DeadLetterTopic(all))
}

// describeDeadLetters returns nil unless the person may describe the topic. The brokers accept a name that is not
// usable yet, so only a remark reveals a misspelt one.
func describeDeadLetters(r *frame.Request, topic string) *deadLetters {
	if topic == "" || !r.May(acl.Describe, topicNamed(topic)) {
		return nil
	}
	d := &deadLetters{Topic: topic}
	img, broker := r.Metadata()
	if _, exists := img.Topic(topic); !exists {
		d.Remark = "Topic " + topic + " does not exist: check the spelling, or create it with " + settings.DeadLetterEnable + "=true."
		if broker.Bool(settings.DeadLetterCreate) {
			d.Remark = "Topic " + topic + " does not exist yet. The brokers create it for the first dead letter."
		}
		return d
	}
	d.URL = frame.Path("topics", topic)
	if r.May(acl.Read, topicNamed(topic)) {
		d.URL = frame.Path("topics", topic, "records")
	}
	if r.May(acl.DescribeConfigs, topicNamed(topic)) && !img.TopicConfig(topic, broker).TakesDeadLetters() {
		d.Remark = "Topic " + topic + " takes no dead letters until it has " + settings.DeadLetterEnable + "=true."
	}
	return d
}
