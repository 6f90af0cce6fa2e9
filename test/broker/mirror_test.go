package broker_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/broker"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/replication/mirror/source"
	"github.com/quorate/quorate/protocol/adminrpc"
	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/slow"
)

// mirrored is a broker that mirrors every topic of another.
type mirrored struct {
	*securedBroker
	old *securedBroker
	t   *testing.T
}

// startMirrored returns once the one record of the topic "orders" has been copied.
func startMirrored(t *testing.T, settings map[string]*string, changes ...func(*broker.Config)) mirrored {
	t.Helper()
	old := startSecured(t)
	_, err := old.adm.CreateTopic(old.ctx, 1, 1, settings, "orders")
	must.NoError(t, errors.Join(err, old.root.ProduceSync(old.ctx, keyed()).FirstErr()))
	m := mirrored{old: old, t: t, securedBroker: startSecured(t, func(c *broker.Config) {
		connect := func() (source.Conn, error) { return source.Dial(kgo.SeedBrokers(old.open.addr)) }
		c.Sources = map[string]source.Config{"old": {Refresh: 50 * time.Millisecond, Connect: connect}}
		c.Replica.CleanerBackoff, c.Replica.RetentionInterval = 10*time.Millisecond, 10*time.Millisecond
		for _, change := range changes {
			change(c)
		}
	})}
	must.NoError(t, order(m, mirrors.Create, mirrors.Order{Source: "old", Topics: []string{"*"}, ACLs: new(true)}))
	m.await(m.status, "orders-0 following 1/1")
	return m
}

func keyed() *kgo.Record { return &kgo.Record{Topic: "orders", Key: []byte("k"), Value: []byte("v")} }

func order[Req, Resp any](m mirrored, call adminrpc.Call[Req, Resp], req Req) error {
	_, err := call.Do(m.ctx, m.root.SeedBrokers()[0], req)
	return err
}

func (m mirrored) status() string {
	all, err := mirrors.Describe.Do(m.ctx, m.root.SeedBrokers()[0], mirrors.Query{Source: "old"})
	must.NoError(m.t, err)
	var text strings.Builder
	for _, t := range all[0].Topics {
		for _, p := range t.Partitions {
			fmt.Fprintf(&text, "%s-%d %s %d/%d %s\n", t.Name, p.Partition, p.State, p.End, p.SourceEnd, p.Reason)
		}
	}
	return fmt.Sprint(text.String(), all[0].Groups, all[0].Problems)
}

func (m mirrored) await(state func() string, want string) {
	m.t.Helper()
	deadline := time.Now().Add(time.Minute)
	for got := state(); !strings.Contains(got, want); got = state() {
		if time.Now().After(deadline) {
			m.t.Fatalf("got %q, want %q", got, want)
		}
		time.Sleep(20 * time.Millisecond)
	}
}

func (m mirrored) refused(err error, want string) {
	m.t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		m.t.Fatalf("got %v, want %q", err, want)
	}
}

func TestMirrorIsReadOnlyUntilPromoted(t *testing.T) {
	slow.Test(t)
	m := startMirrored(t, nil)
	_, err := mirrors.Create.Do(m.ctx, m.as(t, "alice").SeedBrokers()[0], mirrors.Order{Source: "old"})
	m.refused(err, "AUTHORIZATION")
	m.addACLs(t, rule(acl.Allow, acl.Describe, acl.Cluster, acl.TheCluster.Name))
	_, err = mirrors.Create.Do(m.ctx, m.as(t, "alice").SeedBrokers()[0], mirrors.Order{Source: "old"})
	m.refused(err, "alter permission")

	producer := m.open.client(t, kgo.TransactionalID("early"))
	must.NoError(t, producer.BeginTransaction())
	grown, _ := m.adm.CreatePartitions(m.ctx, 1, "orders")
	deleted, _ := m.adm.DeleteRecords(m.ctx, kadm.OffsetsList{{Topic: "orders", At: 1}}.Offsets())
	for _, err := range []error{producer.ProduceSync(m.ctx, keyed()).FirstErr(), grown.Error(), deleted.Error()} {
		m.refused(err, kerr.PolicyViolation.Message)
	}
	must.NoError(t, producer.EndTransaction(m.ctx, kgo.TryAbort))
	must.NoError(t, producer.BeginTransaction())

	promotion, open := mirrors.Promotion{Topics: []string{"orders"}}, m.old.open.client(t, kgo.TransactionalID("open"))
	must.NoError(t, errors.Join(open.BeginTransaction(), open.ProduceSync(m.ctx, keyed()).FirstErr()))
	m.refused(order(m, mirrors.Promote, promotion), "open transaction at the source, from offset 1")
	must.NoError(t, open.EndTransaction(m.ctx, kgo.TryAbort))
	m.await(m.status, "orders-0 following 3/3")
	m.refused(order(m, mirrors.Delete, mirrors.Deletion{Source: "old"}), "still has topics")
	m.old.write(t, "audit")
	m.await(m.status, "audit-0 following")
	must.NoError(t, order(m, mirrors.Promote, promotion))
	if r, err := producer.ProduceSync(m.ctx, keyed()).First(); err != nil || r.Offset != 3 {
		t.Fatalf("the first write got offset %d: %v", r.Offset, err)
	}

	_, err = m.adm.DeleteTopic(m.ctx, "orders")
	must.NoError(t, err)
	m.old.write(t, "refunds")
	m.await(m.status, "refunds-0 following 1/1")
	if strings.Contains(m.status(), "orders-0") {
		t.Errorf("a promoted topic is mirrored again: %s", m.status())
	}
}

func TestOvertakenMirrorWaitsForAnOperator(t *testing.T) {
	m := startMirrored(t, nil)
	must.NoError(t, order(m, mirrors.Pause, mirrors.Selection{Source: "old"}))
	for range 3 {
		m.old.write(t, "orders")
	}
	deleted, err := m.old.adm.DeleteRecords(m.ctx, kadm.OffsetsList{{Topic: "orders", At: 3}}.Offsets())
	must.NoError(t, errors.Join(err, deleted.Error()))
	m.await(m.status, "orders-0 paused 1/4")
	for range 2 {
		must.NoError(t, order(m, mirrors.Resume, mirrors.Selection{Source: "old"}))
		m.await(m.status, "orders-0 stopped 1/4 overtaken: the source deleted offsets 1 to 2")
	}
	m.refused(order(m, mirrors.Promote, mirrors.Promotion{Topics: []string{"orders"}}), "has stopped")
	must.NoError(t, order(m, mirrors.Resume, mirrors.Selection{Source: "old", AcceptLoss: true}))
	m.await(m.status, "orders-0 following 4/4")
	m.await(m.start("orders"), "3 <nil>")
}

func (m mirrored) start(topic string) func() string {
	return func() string {
		starts, err := m.adm.ListStartOffsets(m.ctx, topic)
		return fmt.Sprint(starts[topic][0].Offset, err)
	}
}

func TestMirrorKeepsWhatTheSourceKeeps(t *testing.T) {
	t.Run("planned", func(t *testing.T) { testMirrorKeepsWhatTheSourceKeeps(t, false) })
	t.Run("forced", func(t *testing.T) { testMirrorKeepsWhatTheSourceKeeps(t, true) })
}

func testMirrorKeepsWhatTheSourceKeeps(t *testing.T, force bool) {
	m := startMirrored(t, nil)
	m.write(t, "own")
	_, err := m.adm.AlterTopicConfigs(m.ctx, []kadm.AlterConfig{{Name: "retention.ms", Value: new("1")}}, "orders", "own")
	must.NoError(t, err)
	m.await(m.start("own"), "1 <nil>")
	m.write(t, "own")
	m.await(m.start("own"), "2 <nil>") // so a whole pass has been made
	m.await(m.start("orders"), "0 <nil>")
	must.NoError(t, order(m, mirrors.Promote, mirrors.Promotion{Topics: []string{"orders"}, Force: force}))
	m.write(t, "own")
	m.await(m.start("own"), "3 <nil>")
	m.await(m.start("orders"), "0 <nil>") // the promotion has turned a retention off that the source did not have
	_, err = m.adm.AlterTopicConfigs(m.ctx, []kadm.AlterConfig{{Name: "retention.ms", Value: new("1")}}, "orders")
	must.NoError(t, err)
	m.await(m.start("orders"), "1 <nil>")
}

func TestMirrorCopiesSettingsThatChange(t *testing.T) {
	m := startMirrored(t, map[string]*string{"retention.ms": new("-1")})
	setting := func(name string) func() string {
		return func() string {
			resources := []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "orders", ConfigNames: []string{name}}}
			resp, err := (&kmsg.DescribeConfigsRequest{Resources: resources}).RequestWith(m.ctx, m.root)
			must.NoError(t, err)
			return *resp.Resources[0].Configs[0].Value
		}
	}
	m.await(setting("retention.ms"), "-1")
	_, errHere := m.adm.AlterTopicConfigs(m.ctx, []kadm.AlterConfig{{Name: "segment.ms", Value: new("777777")}}, "orders")
	_, errThere := m.old.adm.AlterTopicConfigs(m.ctx, []kadm.AlterConfig{{Name: "retention.ms", Value: new("99999999")}}, "orders")
	_, errGrow := m.old.adm.CreatePartitions(m.ctx, 1, "orders")
	must.NoError(t, errors.Join(errHere, errThere, errGrow))
	m.await(setting("retention.ms"), "99999999")
	m.await(m.status, "orders-1 following 0/0")
	m.await(setting("segment.ms"), "777777")
}

func TestMirrorRemovesOnlyItsOwnRules(t *testing.T) {
	m := startMirrored(t, nil)
	rules := func() string {
		acls, err := m.adm.DescribeACLs(m.ctx, kadm.NewACLs().AnyResource().ResourcePatternType(kadm.ACLPatternAny).Allow().AllowHosts().Operations())
		must.NoError(t, err)
		quotas, err := m.adm.DescribeClientQuotas(m.ctx, false, nil)
		must.NoError(t, err)
		return fmt.Sprint(len(acls[0].Described), " ACLs, ", len(quotas), " quotas")
	}
	limit := func(b *securedBroker, user string, remove bool) {
		_, err := b.adm.AlterClientQuotas(m.ctx, []kadm.AlterClientQuotaEntry{{
			Entity: kadm.ClientQuotaEntity{{Type: "user", Name: &user}}, Ops: []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 1 << 20, Remove: remove}},
		}})
		must.NoError(t, err)
	}
	shared := rule(acl.Allow, acl.Read, acl.Topic, "orders")
	m.setACLs(t, shared)
	limit(m.securedBroker, "alice", false)
	m.write(t, "own")
	m.old.setACLs(t, shared, rule(acl.Allow, acl.Read, acl.Topic, "own"), rule(acl.Allow, acl.Read, acl.Group, `the "ü" group`), rule(acl.Allow, acl.Alter, acl.Cluster, acl.TheCluster.Name))
	limit(m.old, "alice", false)
	limit(m.old, "bob", false)
	m.await(rules, "2 ACLs, 2 quotas")
	m.old.setACLs(t)
	limit(m.old, "alice", true)
	limit(m.old, "bob", true)
	m.await(rules, "1 ACLs, 1 quotas")
}

func TestMirrorCopiesAShareGroupUntilItMoves(t *testing.T) {
	m := startMirrored(t, nil)
	there, here := openJobs(t, &m.old.open), &jobs{testBroker: &m.open, t: t, ctx: m.ctx}
	there.add(5)
	there.reset(3)
	m.await(m.status, "workers copied")
	m.await(here.offsets, "start 3")
	here.reset(1)
	there.reset(4)
	m.await(m.status, " moved ")
	m.await(here.offsets, "start 1")
}

func TestCompactionRemovesCopiedMarkers(t *testing.T) {
	m := startMirrored(t, map[string]*string{"cleanup.policy": new("compact"), "min.compaction.lag.ms": new("3600000")})
	_, err := m.adm.AlterTopicConfigs(m.ctx, []kadm.AlterConfig{
		{Name: "min.compaction.lag.ms", Value: new("0")}, {Name: "min.cleanable.dirty.ratio", Value: new("0")}, {Name: "internal.segment.bytes", Value: new("1000")},
	}, "orders")
	must.NoError(t, err)
	producer := m.old.open.client(t, kgo.TransactionalID("writer"))
	for i := range 40 {
		r := keyed()
		r.Key = fmt.Append(nil, i)
		must.NoError(t, errors.Join(producer.BeginTransaction(), producer.ProduceSync(m.ctx, r).FirstErr(), producer.EndTransaction(m.ctx, i%2 == 0)))
	}
	m.await(m.status, "orders-0 following 81/81")
	m.await(func() string {
		reader := m.open.client(t, kgo.ConsumeTopics("orders"), kgo.KeepControlRecords())
		defer reader.Close()
		count := map[bool]int{}
		for last := int64(0); last < 80 && m.ctx.Err() == nil; {
			for _, r := range reader.PollFetches(m.ctx).Records() {
				count[r.Attrs.IsControl()]++
				last = r.Offset
			}
		}
		return fmt.Sprint(count[false], " records, few markers: ", count[true] < 20)
	}, "21 records, few markers: true")
}
