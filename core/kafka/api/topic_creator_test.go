package api

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
)

// With the defaults of an ordinary topic, retention would delete a coordinator's state.
func TestEveryInternalTopicHasItsOwnSettings(t *testing.T) {
	for _, topic := range settings.InternalTopics {
		values := map[string]string{}
		for _, c := range (&topicCreator{images: slowCreation{}}).newTopic(topic.Name).Configs {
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

// slowCreation is a cluster without topics, whose controller answers when done is closed.
type slowCreation struct {
	Controller
	Images
	done chan struct{}
}

func (slowCreation) Current() *metadata.Image { return metadata.Empty() }

func (c slowCreation) Do(ctx context.Context, _ kmsg.Request) (kmsg.Response, error) {
	select {
	case <-c.done:
		return kmsg.NewPtrCreateTopicsResponse(), nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func TestRequestsWaitForAnInternalTopicWhoseFirstClientHasHungUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := slowCreation{done: make(chan struct{})}
		c := &topicCreator{images: cluster, forwarder: &forwarder{images: cluster, controller: cluster}, log: slog.New(slog.DiscardHandler)}
		first, hangUp := context.WithCancel(t.Context())
		go c.ensureInternal(first, settings.OffsetsTopic)
		synctest.Wait()
		answered := make(chan struct{})
		go func() {
			defer close(answered)
			c.ensureInternal(t.Context(), settings.OffsetsTopic)
		}()
		synctest.Wait()
		hangUp()
		synctest.Wait()
		select {
		case <-answered:
			t.Error("the second request was answered before the topic was created")
		default:
		}
		close(cluster.done)
		<-answered
	})
}
