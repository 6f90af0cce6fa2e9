package broker_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/test/must"
)

func creation(topic string, validateOnly bool) *kmsg.CreateTopicsRequest {
	return &kmsg.CreateTopicsRequest{ValidateOnly: validateOnly, Topics: []kmsg.CreateTopicsRequestTopic{{Topic: topic, NumPartitions: 1, ReplicationFactor: 1}}}
}

func TestCreatingDoesNotRevealHiddenTopics(t *testing.T) {
	b := startSecured(t)
	for _, topic := range []string{"pay.roll", "open.day", "secret", "mine"} {
		b.write(t, topic)
	}
	b.setACLs(t, rule(acl.Allow, acl.All, acl.Topic, "pay_roll"), rule(acl.Allow, acl.Create, acl.Topic, "open_day"), rule(acl.Allow, acl.Describe, acl.Topic, "open.day"),
		rule(acl.Allow, acl.Create, acl.Topic, "secret"), rule(acl.Deny, acl.Describe, acl.Topic, "secret"), rule(acl.Allow, acl.Create, acl.Topic, "mine"))
	alice := b.as(t, "alice")
	for _, validateOnly := range []bool{false, true} {
		denied := b.ask(t, alice, creation("other", validateOnly))
		for _, topic := range []string{"pay_roll", "secret"} {
			if got, want := b.ask(t, alice, creation(topic, validateOnly)), strings.ReplaceAll(denied, "other", topic); got != want {
				t.Errorf("got\n%s\nwant the response to a denied request:\n%s", got, want)
			}
		}
		matches(t, b.ask(t, alice, creation("open_day", validateOnly)), `"ErrorCode":17.*collides with existing topic: open\.day`)
		matches(t, b.ask(t, alice, creation("mine", validateOnly)), `"ErrorCode":36`)
	}
	automatic := &kmsg.MetadataRequest{AllowAutoTopicCreation: true, Topics: []kmsg.MetadataRequestTopic{{Topic: new("pay_roll")}}}
	matches(t, b.ask(t, alice, automatic), `"ErrorCode":3,"Topic":"pay_roll"`)
}

func TestClusterPermissionsDoNotOverrideDenyRules(t *testing.T) {
	b := startSecured(t)
	secret, err := b.adm.CreateTopic(b.ctx, 1, 1, nil, "secret")
	must.NoError(t, err)
	b.write(t, "old")
	b.setACLs(t, rule(acl.Allow, acl.All, acl.Cluster, acl.TheCluster.Name), rule(acl.Allow, acl.Describe, acl.Topic, "*"),
		rule(acl.Deny, acl.All, acl.Topic, "secret"), rule(acl.Deny, acl.Create, acl.Topic, "reserved"))
	alice := b.as(t, "alice")
	for _, req := range []kmsg.Request{
		creation("secret", false),
		creation("reserved", false),
		&kmsg.MetadataRequest{AllowAutoTopicCreation: true, Topics: []kmsg.MetadataRequestTopic{{Topic: new("reserved")}}},
		&kmsg.DeleteTopicsRequest{Topics: []kmsg.DeleteTopicsRequestTopic{{Topic: new("secret")}}},
		&kmsg.DeleteTopicsRequest{Topics: []kmsg.DeleteTopicsRequestTopic{{TopicID: secret.ID}}},
		&kmsg.OffsetForLeaderEpochRequest{Topics: []kmsg.OffsetForLeaderEpochRequestTopic{{Topic: "secret", Partitions: make([]kmsg.OffsetForLeaderEpochRequestTopicPartition, 1)}}},
	} {
		matches(t, b.ask(t, alice, req), `"ErrorCode":29`)
	}
	b.ask(t, alice, creation("new", false))
	b.ask(t, alice, &kmsg.DeleteTopicsRequest{Topics: []kmsg.DeleteTopicsRequestTopic{{Topic: new("old")}}})
	topics, err := b.adm.ListTopics(b.ctx)
	must.NoError(t, err)
	if want := []string{"new", "secret"}; !slices.Equal(topics.Names(), want) {
		t.Errorf("got topics %v, want %v", topics.Names(), want)
	}
}
