package broker_test

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/broker"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
	"github.com/quorate/quorate/protocol/record"
	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/slow"
)

// onlyOnCommand leaves the refreshes to the test.
func onlyOnCommand(c *broker.Config) {
	old := c.Sources["old"]
	old.Refresh = time.Hour
	c.Sources["old"] = old
}

func (m mirrored) force() (warnings string) {
	m.t.Helper()
	done, err := mirrors.Promote.Do(m.ctx, m.root.SeedBrokers()[0], mirrors.Promotion{Topics: []string{"orders"}, Force: true})
	must.NoError(m.t, err)
	return strings.Join(done.Warnings, "\n")
}

func (b *securedBroker) alterTopic(t *testing.T, topic, name, value string) {
	t.Helper()
	altered, err := b.adm.AlterTopicConfigs(b.ctx, []kadm.AlterConfig{{Name: name, Value: &value}}, topic)
	must.NoError(t, err)
	must.NoError(t, altered[0].Err)
}

func (b *securedBroker) deleteTopic(t *testing.T, topic string) {
	t.Helper()
	_, err := b.adm.DeleteTopic(b.ctx, topic)
	must.NoError(t, err)
}

func TestMirrorKeepsTheDenialOfADeletedTopic(t *testing.T) {
	m := startMirrored(t, nil, onlyOnCommand)
	m.old.write(t, "pay")
	grant := rule(acl.Allow, acl.Read, acl.Topic, "*")
	m.old.addACLs(t, grant, rule(acl.Deny, acl.All, acl.Topic, "pay"))
	m.refresh()
	m.old.deleteTopic(t, "pay")
	m.old.setACLs(t, grant)
	m.refresh()
	m.wantHidden("pay", "alice")
}

func TestMirrorWithoutTopicsRevokes(t *testing.T) {
	m := startMirrored(t, nil, onlyOnCommand)
	m.old.addACLs(t, rule(acl.Allow, acl.Read, acl.Topic, "*"))
	m.refresh()
	m.write(t, "local")
	m.old.deleteTopic(t, "orders")
	m.deleteTopic(t, "orders")
	m.old.setACLs(t)
	m.refresh()
	m.wantHidden("local", "alice")
}

func TestClientCannotTakeAMirroredName(t *testing.T) {
	m := startMirrored(t, nil, onlyOnCommand)
	m.deleteTopic(t, "orders")
	m.ask(t, m.root, &kmsg.MetadataRequest{AllowAutoTopicCreation: true, Topics: []kmsg.MetadataRequestTopic{{Topic: new("orders")}}})
	m.refresh()
	m.await(m.status, "orders-0 following 1/1")
}

func TestMirrorWarnsOfEndedExclusions(t *testing.T) {
	m := startMirrored(t, nil)
	create := func(o mirrors.Order) func() string {
		o.Source = "old"
		plan, err := mirrors.Create.Do(m.ctx, m.root.SeedBrokers()[0], o)
		return func() string { return fmt.Sprint(len(plan.Topics), " topics ", plan.Warnings, err) }
	}
	m.await(create(mirrors.Order{Exclude: []string{"pii-*"}}), `--exclude "pii-*" matches no topic`)
	m.old.write(t, "pii-users")
	m.await(create(mirrors.Order{Exclude: []string{"tmp-1"}, DryRun: true}), "--exclude 'pii-*,tmp-1'")
	m.await(create(mirrors.Order{Exclude: []string{"pii-*", "tmp-1"}}), "1 topics")
	m.await(create(mirrors.Order{Exclude: []string{"tmp-1"}}), "2 topics")
}

func TestProducerOfAMirrorsSourceIsNoDuplicate(t *testing.T) {
	m := startMirrored(t, nil)
	theirs, _, errThere := m.old.open.client(t).ProducerID(m.ctx)
	ours, _, errHere := m.open.client(t).ProducerID(m.ctx)
	must.NoError(t, errors.Join(errThere, errHere))
	m.force()
	topics, err := m.adm.ListTopics(m.ctx, "orders")
	must.NoError(t, err)
	// The last two share an id from Kafka or an earlier release, and differ only in their timestamps.
	now, want := time.Now().UnixMilli(), []string{`"BaseOffset":1,`, `"BaseOffset":2,`, `"BaseOffset":3,`, `"ErrorCode":45,`}
	for i, id := range []int64{ours, theirs, 0, 0} {
		b := record.NewBuilder()
		b.SetProducer(id, 0, 0)
		b.Add(now+int64(i), nil, []byte("v"))
		req := &kmsg.ProduceRequest{Acks: -1, TimeoutMillis: 30_000, Topics: []kmsg.ProduceRequestTopic{{
			Topic: "orders", TopicID: topics["orders"].ID, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: b.Bytes()}},
		}}}
		m.await(func() string { return m.ask(t, m.root, req) }, want[i])
	}
}

func TestForcedPromotionKeepsAnOvertakenMirror(t *testing.T) {
	m := startMirrored(t, nil)
	m.alterTopic(t, "orders", "retention.ms", "1")
	must.NoError(t, order(m, mirrors.Pause, mirrors.Selection{Source: "old"}))
	m.old.write(t, "orders")
	deleted, err := m.old.adm.DeleteRecords(m.ctx, kadm.OffsetsList{{Topic: "orders", At: 2}}.Offsets())
	must.NoError(t, errors.Join(err, deleted.Error()))
	m.await(m.status, "orders-0 paused 1/2")
	must.NoError(t, order(m, mirrors.Resume, mirrors.Selection{Source: "old"}))
	m.await(m.status, "orders-0 stopped")
	m.await(m.force, "quorate topic alter orders --config retention.ms=1 ")
	for n := range 2 { // so that retention makes a whole pass
		m.write(t, "own")
		m.alterTopic(t, "own", "retention.ms", "1")
		m.await(m.start("own"), fmt.Sprint(n+1, " <nil>"))
	}
	m.await(m.start("orders"), "0 <nil>")
	m.alterTopic(t, "orders", "retention.ms", "1")
	m.await(m.start("orders"), "1 <nil>")
}

func TestMirroredRecordsWaitForTheirSettings(t *testing.T) {
	var hidden atomic.Bool // from refreshes, which ask for more settings than a fetcher
	m := startMirrored(t, map[string]*string{"cleanup.policy": new("compact")}, rewriting(func(message any) {
		if resp, ok := message.(*kmsg.DescribeConfigsResponse); ok && hidden.Load() && len(resp.Resources[0].Configs) > 3 {
			resp.Resources = nil
		}
	}))
	hidden.Store(true)
	m.old.alterTopic(t, "orders", "cleanup.policy", "delete")
	must.NoError(t, m.old.root.ProduceSync(m.ctx, keyed()).FirstErr())
	m.await(m.status, "orders-0 waiting 1/1 the source now has cleanup.policy=delete")
	hidden.Store(false)
	m.await(m.status, "orders-0 following 2/2")
}

func TestMirrorOfABrokerThatForgetsItsTopics(t *testing.T) {
	slow.Test(t)
	var noTopics, noBrokers atomic.Bool
	m := startMirrored(t, nil, rewriting(func(message any) {
		if resp, ok := message.(*kmsg.MetadataResponse); ok && noTopics.Load() {
			resp.Topics = []kmsg.MetadataResponseTopic{{Topic: new("orders"), ErrorCode: int16(protocol.UnknownTopicOrPartition)}}
			if noBrokers.Load() {
				resp.Brokers = nil
			}
		}
	}))
	noBrokers.Store(true)
	noTopics.Store(true)
	m.await(m.status, "has no metadata yet")
	m.old.write(t, "orders")
	m.await(m.status, "orders-0 following 2/2")
	noBrokers.Store(false)
	m.await(m.status, "was deleted at the source; if the source has the records again, run 'quorate mirror resume TOPIC'")
	noTopics.Store(false)
	must.NoError(t, order(m, mirrors.Resume, mirrors.Selection{Source: "old", Topics: []string{"orders"}}))
	m.await(m.status, "orders-0 following 2/2")
}

func TestMirrorNamesWhatTheSourceMayHide(t *testing.T) {
	var denying atomic.Bool
	m := startMirrored(t, nil, rewriting(func(message any) {
		if resp, ok := message.(*kmsg.MetadataResponse); ok && denying.Load() && resp.Topics[0].ErrorCode != 0 {
			resp.Topics[0].ErrorCode = int16(protocol.TopicAuthorizationFailed)
		}
	}))
	must.NoError(t, order(m, mirrors.Create, mirrors.Order{Source: "old", Topics: []string{"secret"}}))
	denying.Store(true)
	m.await(m.refresh, "the source may hide topics")
	m.await(m.status, "topic secret is not copied")
}
