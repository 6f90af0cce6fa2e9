package api

import (
	"cmp"
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/adminrpc"
)

// namedBlockedGroups is how many groups a broker names in its report of dead letters that it cannot write.
const namedBlockedGroups = 100

func (a *storageAPI) blockedLetters(c access) []adminrpc.BlockedLetters {
	return adminrpc.RedactBlocked(a.shares.BlockedLetters(), namedBlockedGroups,
		func(group string) bool { return c.may(acl.Describe, groupNamed(group)) },
		func(topic string) bool { return !c.hides(topic) })
}

// CreateDeadLetterTopic creates a topic with the broker's defaults and the settings that Kafka gives a dead-letter topic.
// It leaves an existing topic as it is.
func (a *API) CreateDeadLetterTopic(ctx context.Context, name string) error {
	topic := a.creator.newTopic(name)
	topic.Configs = []kmsg.CreateTopicsRequestTopicConfig{
		{Name: settings.DeadLetterEnable, Value: new("true")},
		{Name: "message.timestamp.type", Value: new("CreateTime")},
	}
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Version, create.TimeoutMillis = 7, int32(autoCreateTimeout.Milliseconds())
	if create.Topics = a.creator.withoutMirrored(ctx, []kmsg.CreateTopicsRequestTopic{topic}); len(create.Topics) == 0 {
		return errors.New("it is not created automatically, because a mirror may copy a topic of that name")
	}
	created, err := decide[*kmsg.CreateTopicsResponse](ctx, a.creator.forwarder, create.TimeoutMillis, create)
	if err != nil {
		return err
	}
	for _, t := range created.Topics {
		if code := protocol.ErrorCode(t.ErrorCode); code != protocol.None && code != protocol.TopicAlreadyExists {
			return protocol.Errorf(code, "creating it failed: %s", *cmp.Or(t.ErrorMessage, new(code.String())))
		}
	}
	return nil
}
