package api

import (
	"testing"

	"github.com/quorate/quorate/core/cluster/settings"
)

// With the defaults of an ordinary topic, retention would delete a coordinator's state.
func TestEveryInternalTopicHasItsOwnSettings(t *testing.T) {
	for _, topic := range settings.InternalTopics {
		values := map[string]string{}
		for _, c := range new(topicCreator).newTopic(topic.Name).Configs {
			values[c.Name] = *c.Value
		}
		if values["cleanup.policy"] != "compact" {
			t.Errorf("%s is created with %v, want cleanup.policy=compact", topic.Name, values)
		}
		if _, ok := settings.Broker(topic.FactorSetting); !ok {
			t.Errorf("%s: %s is not a broker setting", topic.Name, topic.FactorSetting)
		}
	}
}
