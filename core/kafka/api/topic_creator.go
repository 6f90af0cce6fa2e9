package api

import (
	"cmp"
	"context"
	"log/slog"
	"strconv"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/logratelimit"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/replication/mirror"
	"github.com/quorate/quorate/protocol"
)

// topicCreator creates topics that a request needs but does not ask for.
type topicCreator struct {
	self              localBroker
	images            Images
	forwarder         *forwarder
	mirrors           *mirror.Service
	log               *slog.Logger
	quiet             logratelimit.Limiter
	offsetsPartitions int32
	transactions      InternalTopic

	// creating holds the topics whose automatic creation is under way, so that a herd of Metadata
	// requests results in a single proposal. Each value is a channel that is closed when the attempt ends.
	creating sync.Map
}

// InternalTopic holds the settings that an internal topic is created with.
type InternalTopic struct {
	Partitions   int32
	SegmentBytes int
}

// newTopic describes an automatically created topic: the broker's defaults, or the required
// settings for an internal topic.
func (c *topicCreator) newTopic(name string) kmsg.CreateTopicsRequestTopic {
	t := kmsg.NewCreateTopicsRequestTopic()
	t.Topic = name
	t.NumPartitions, t.ReplicationFactor = -1, -1
	switch name {
	case settings.OffsetsTopic:
		t.NumPartitions = c.offsetsPartitions
		t.ReplicationFactor = c.factor(settings.OffsetsFactor)
		t.Configs = []kmsg.CreateTopicsRequestTopicConfig{
			{Name: "cleanup.policy", Value: new("compact")},
			{Name: "segment.bytes", Value: new("104857600")},
			{Name: "compression.type", Value: new("producer")},
		}
	case settings.TransactionsTopic:
		own := c.transactions
		t.NumPartitions, t.ReplicationFactor = own.Partitions, c.factor(settings.TransactionsFactor)
		t.Configs = []kmsg.CreateTopicsRequestTopicConfig{
			{Name: "cleanup.policy", Value: new("compact")},
			{Name: "segment.bytes", Value: new(strconv.Itoa(own.SegmentBytes))},
			{Name: "compression.type", Value: new("uncompressed")},
			{Name: "unclean.leader.election.enable", Value: new("false")},
		}
		if value, source := c.self.config(c.images.Current()).Value(settings.TransactionsMinISR); source != metadata.SourceDefault {
			t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: settings.MinISR, Value: &value})
		}
	}
	return t
}

// factor returns the replication factor of an internal topic. The broker names it, because a controller of the previous
// release would apply default.replication.factor.
func (c *topicCreator) factor(setting string) int16 {
	return int16(c.self.sizing(c.images.Current()).Factor(setting))
}

// ensureInternal creates an internal topic if it is missing, on the first request that needs it. Requests that arrive
// meanwhile wait too, even if the image has the topic already: its partitions open later, and a client that is refused
// backs off for up to seconds.
func (c *topicCreator) ensureInternal(ctx context.Context, name string) {
	defer c.awaitCreation(ctx, name)
	if _, ok := c.images.Current().Topic(name); ok {
		return
	}
	// Others may be waiting when this client hangs up. librdkafka does so at once, and asks again on another connection.
	if _, err := c.createMissing(context.WithoutCancel(ctx), []kmsg.CreateTopicsRequestTopic{c.newTopic(name)}); err != nil {
		if log, ok := c.quiet.Allow(c.log, "internal "+name); ok {
			log.Warn("cannot create internal topic", "topic", name, "error", err)
		}
	}
}

// awaitCreation waits for an attempt to create a topic, if one is under way. That takes at most autoCreateTimeout.
func (c *topicCreator) awaitCreation(ctx context.Context, name string) {
	attempt, _ := c.creating.Load(name)
	if ended, underWay := attempt.(chan struct{}); underWay {
		select {
		case <-ended:
		case <-ctx.Done():
		}
	}
}

// createMissing creates topics once, however many requests want them.
func (c *topicCreator) createMissing(ctx context.Context, topics []kmsg.CreateTopicsRequestTopic) (throttleMillis int32, err error) {
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Version = 7
	create.TimeoutMillis = int32(autoCreateTimeout.Milliseconds())
	ended := make(chan struct{})
	defer close(ended)
	for _, t := range topics {
		if _, underWay := c.creating.LoadOrStore(t.Topic, ended); underWay {
			continue
		}
		defer c.creating.Delete(t.Topic)
		create.Topics = append(create.Topics, t)
	}
	if len(create.Topics) == 0 {
		return 0, nil
	}
	created, err := decide[*kmsg.CreateTopicsResponse](ctx, c.forwarder, create.TimeoutMillis, create)
	if err != nil {
		return 0, err
	}
	for _, t := range created.Topics {
		code := protocol.ErrorCode(t.ErrorCode)
		if code != protocol.None && code != protocol.TopicAlreadyExists {
			if log, ok := c.quiet.Allow(c.log, t.Topic); ok {
				log.Warn("cannot auto-create topic", "topic", t.Topic, "error", code.String(), "message", *cmp.Or(t.ErrorMessage, new("")))
			}
		}
	}
	return created.ThrottleMillis, nil
}
