package broker_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/consensus/consensustest"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/adminrpc"
	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/slow"
)

func setOne(ctx context.Context, client *kgo.Client, kind kmsg.ConfigResourceType, resource, name, value string) error {
	resp, err := (&kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kind, ResourceName: resource, Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: name, Value: &value}},
	}}}).RequestWith(ctx, client)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.Resources[0].ErrorCode)
}

// awaitBlocked waits until the broker reports these blocked dead letters to a client.
func awaitBlocked(ctx context.Context, t *testing.T, client *kgo.Client, want string) {
	t.Helper()
	awaitTrue(ctx, t, "the blocked dead letters "+want, func() bool {
		report, err := adminrpc.Describe.Do(ctx, client.SeedBrokers()[0], struct{}{})
		must.NoError(t, err)
		return fmt.Sprint(report.DeadLetters) == want
	})
}

// No member returns after the restart, and the topic is created automatically.
func TestDeadLettersSurviveARestart(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	fake := consensustest.NewFake()
	fake.Elect(1)
	cfg := testConfig(t, int32(fake.ID()))
	t.Run("before", func(t *testing.T) {
		j := openJobs(t, &testBroker{addr: runBroker(t, cfg, fake)})
		must.NoError(t, setOne(j.ctx, j.client(t), kmsg.ConfigResourceTypeGroupConfig, "workers", settings.DeadLetterTopic, "dlq.jobs"))
		j.add(3)
		a := j.worker("a")
		a.gets(3, "0-2#1")
		a.acknowledges(0, 1, kgo.AckAccept, protocol.None)
		a.acknowledges(2, 2, kgo.AckReject, protocol.None)
	})
	fake.Depose()
	fake.Elect(2)
	t.Run("after", func(t *testing.T) {
		j := openJobs(t, &testBroker{addr: runBroker(t, cfg, fake)})
		client := j.client(t)
		awaitBlocked(j.ctx, t, client, "[{workers dlq.jobs missing  1}]")
		if got := j.offsets(); got != "start 2, lag 1" {
			t.Errorf("the group is at %s, want start 2, lag 1", got)
		}
		must.NoError(t, setOne(j.ctx, client, kmsg.ConfigResourceTypeBroker, "", settings.DeadLetterCreate, "true"))
		awaitTrue(j.ctx, t, "the record to be archived", func() bool { return j.offsets() == "start 3, lag 0" })
		letters := j.client(t, kgo.ConsumeTopics("dlq.jobs")).PollFetches(j.ctx).Records()
		if len(letters) != 1 {
			t.Fatalf("got %d letters, want 1", len(letters))
		}
		matches(t, fmt.Sprintf("%s", letters[0].Headers), `offset 2\}.*count 1\}.*rejected`)
	})
}

// Alice may do anything to the group, and read "mine" and "dlq.mine". She may not read the group's topic.
func TestDeadLettersOpenNoAccess(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	b := startSecured(t)
	j, alice := openJobs(t, &b.open), b.as(t, "alice")
	created, err := b.adm.CreateTopics(b.ctx, 1, 1, nil, "mine", "dlq.mine")
	must.NoError(t, err)
	must.NoError(t, created.Error())
	must.NoError(t, setOne(b.ctx, b.root, kmsg.ConfigResourceTypeBroker, "", settings.DeadLetterCreate, "true"))
	onCluster, onGroup := rule(acl.Allow, acl.Describe, acl.Cluster, acl.TheCluster.Name), rule(acl.Allow, acl.All, acl.Group, "workers")
	b.setACLs(t, onCluster, onGroup, rule(acl.Allow, acl.All, acl.Topic, "mine"), rule(acl.Allow, acl.Read, acl.Topic, "dlq.mine"))
	ofGroup := func(name, value string) error {
		return setOne(b.ctx, alice, kmsg.ConfigResourceTypeGroupConfig, "workers", name, value)
	}
	must.NoError(t, ofGroup(settings.DeadLetterCopy, "true"))
	must.NoError(t, ofGroup(settings.DeadLetterTopic, "mine"))
	must.NoError(t, setOne(b.ctx, alice, kmsg.ConfigResourceTypeTopic, "mine", settings.DeadLetterEnable, "true"))
	for what, err := range map[string]error{
		"name an internal topic": ofGroup(settings.DeadLetterTopic, "__consumer_offsets"),
		"enable another's topic": setOne(b.ctx, alice, kmsg.ConfigResourceTypeTopic, "dlq.mine", settings.DeadLetterEnable, "true"),
		"change the prefix":      setOne(b.ctx, alice, kmsg.ConfigResourceTypeBroker, "", settings.DeadLetterPrefix, ""),
	} {
		if err == nil {
			t.Errorf("alice may %s", what)
		}
	}

	j.add(1)
	w := j.worker("a")
	w.gets(1, "0-0#1")
	w.acknowledges(0, 0, kgo.AckReject, protocol.None)
	awaitBlocked(b.ctx, t, alice, `[{workers mine wrong_name it must begin with "dlq." 1}]`)
	must.NoError(t, ofGroup(settings.DeadLetterTopic, "dlq.mine"))
	awaitBlocked(b.ctx, t, alice, "[{workers dlq.mine not_enabled  1}]")
	must.NoError(t, ofGroup(settings.DeadLetterTopic, "new"))
	awaitBlocked(b.ctx, t, alice, "[{workers  wrong_name  1}]")
	b.setACLs(t, onCluster)
	awaitBlocked(b.ctx, t, alice, "[{  wrong_name  1}]")

	ends, err := b.adm.ListEndOffsets(b.ctx, "mine", "dlq.mine")
	must.NoError(t, err)
	ends.Each(func(end kadm.ListedOffset) {
		if end.Offset != 0 || end.Err != nil {
			t.Errorf("got %+v, want no records", end)
		}
	})
	if _, exists := b.broker.Image().Topic("new"); exists {
		t.Error("a topic without the prefix was created")
	}
}
