package broker_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/quorate/quorate/consensus/consensustest"
	"github.com/quorate/quorate/core/broker"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/test/must"
)

// The names of resources that populate creates, and of some that it does not.
var (
	present = map[acl.ResourceType]string{acl.Topic: "orders", acl.Group: "billing", acl.TransactionalID: "checkout", acl.Cluster: acl.TheCluster.Name}
	absent  = map[acl.ResourceType]string{acl.Topic: "no-topic", acl.Group: "no-group", acl.TransactionalID: "no-id", acl.Cluster: acl.TheCluster.Name}
)

// securedBroker has authorization on. Clients of its first listener are super users; alice and bob
// log in on the second.
type securedBroker struct {
	open, users testBroker
	ctx         context.Context
	root        *kgo.Client
	adm         *kadm.Client
	broker      *broker.Broker
}

func startSecured(t *testing.T, changes ...func(*broker.Config)) *securedBroker {
	t.Helper()
	fake := consensustest.NewFake()
	fake.Elect(1)
	cfg := testConfig(t, int32(fake.ID()))
	enforceACLs(&cfg, "User:ANONYMOUS")
	cfg.Group.ConsumerHeartbeatInterval = 50 * time.Millisecond
	cfg.Listeners = append(cfg.Listeners, broker.Listener{Name: "users", Bind: "127.0.0.1:0", Host: "127.0.0.1", SASL: []string{"SCRAM-SHA-256"}})
	for _, change := range changes {
		change(&cfg)
	}
	b := &securedBroker{ctx: within(t, time.Minute)}
	b.open.addr = runBrokerWith(t, cfg, fake, func(shown *broker.Broker) { b.broker = shown })
	b.users.addr = b.broker.Addr("users").String()
	b.root = b.open.client(t, kgo.AllowAutoTopicCreation(), kgo.DisableIdempotentWrite()) // so that its batches can be sent again
	b.adm = kadm.NewClient(b.root)
	b.addUsers(t)
	return b
}

func (b *securedBroker) addUsers(t *testing.T) {
	t.Helper()
	for _, user := range []string{"alice", "bob"} {
		altered, err := b.adm.AlterUserSCRAMs(b.ctx, nil, []kadm.UpsertSCRAM{{User: user, Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "secret"}})
		must.NoError(t, errors.Join(err, altered.Error()))
	}
}

func (b *securedBroker) as(t *testing.T, user string, opts ...kgo.Opt) *kgo.Client {
	return b.users.client(t, append(opts, kgo.SASL(scram.Auth{User: user, Pass: "secret"}.AsSha256Mechanism()))...)
}

func (b *securedBroker) write(t *testing.T, topic string) {
	t.Helper()
	must.NoError(t, b.root.ProduceSync(b.ctx, &kgo.Record{Topic: topic, Value: []byte("x")}).FirstErr())
}

// populate creates a topic with a record, a group that has read it, and an open transaction on it.
func (b *securedBroker) populate(t *testing.T) (topicID [16]byte) {
	t.Helper()
	created, err := b.adm.CreateTopic(b.ctx, 1, 1, nil, "orders")
	must.NoError(t, err)
	b.write(t, "orders")
	member := b.open.client(t, kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit(), kgo.ServerSideBalancer())
	must.NoError(t, member.PollFetches(b.ctx).Err())
	must.NoError(t, member.CommitUncommittedOffsets(b.ctx))
	producer := b.open.client(t, kgo.TransactionalID("checkout"), kgo.TransactionTimeout(10*time.Minute))
	must.NoError(t, producer.BeginTransaction())
	must.NoError(t, producer.ProduceSync(b.ctx, &kgo.Record{Topic: "orders"}).FirstErr())
	return created.ID
}

// state changes when anything is written to the metadata or to the topic.
func (b *securedBroker) state(t *testing.T) string {
	t.Helper()
	versions, err := kmsg.NewPtrApiVersionsRequest().RequestWith(b.ctx, b.root)
	must.NoError(t, err)
	ends, err := b.adm.ListEndOffsets(b.ctx, "orders")
	must.NoError(t, err)
	committed, err := b.adm.FetchOffsets(b.ctx, "billing")
	must.NoError(t, err)
	return fmt.Sprint(versions.FinalizedFeaturesEpoch, ends["orders"][0], committed)
}

// rule returns a binding for alice.
func rule(p acl.Permission, o acl.Operation, on acl.ResourceType, name string) acl.Binding {
	return acl.Binding{Pattern: acl.Pattern{Type: on, Kind: acl.Literal, Name: name}, Principal: "User:alice", Host: "127.0.0.1", Operation: o, Permission: p}
}

func (b *securedBroker) setACLs(t *testing.T, rules ...acl.Binding) {
	t.Helper()
	_, err := b.root.Request(b.ctx, &kmsg.DeleteACLsRequest{Filters: []kmsg.DeleteACLsRequestFilter{{ResourceType: 1, ResourcePatternType: 1, Operation: 1, PermissionType: 1}}})
	must.NoError(t, err)
	b.addACLs(t, rules...)
}

func (b *securedBroker) addACLs(t *testing.T, rules ...acl.Binding) {
	t.Helper()
	req := kmsg.NewPtrCreateACLsRequest()
	for _, r := range rules {
		req.Creations = append(req.Creations, kmsg.CreateACLsRequestCreation{
			ResourceType: kmsg.ACLResourceType(r.Pattern.Type), ResourcePatternType: kmsg.ACLResourcePatternType(r.Pattern.Kind), ResourceName: r.Pattern.Name,
			Principal: r.Principal, Host: r.Host, Operation: kmsg.ACLOperation(r.Operation), PermissionType: kmsg.ACLPermissionType(r.Permission),
		})
	}
	resp, err := req.RequestWith(b.ctx, b.root)
	must.NoError(t, err)
	for _, r := range resp.Results {
		must.NoError(t, kerr.ErrorForCode(r.ErrorCode))
	}
}

// ask returns the response to a request as JSON.
func (b *securedBroker) ask(t *testing.T, client *kgo.Client, req kmsg.Request) string {
	t.Helper()
	resp, err := client.SeedBrokers()[0].Request(b.ctx, req)
	must.NoError(t, err)
	return shown(resp)
}

func shown(resp kmsg.Response) string {
	text, err := json.Marshal(resp)
	if err != nil {
		panic(err)
	}
	return string(text)
}

func matches(t *testing.T, text, pattern string) {
	t.Helper()
	if !regexp.MustCompile(pattern).MatchString(text) {
		t.Errorf("no %s in %s", pattern, text)
	}
}

func TestListsHideTopics(t *testing.T) {
	b := startSecured(t)
	b.populate(t)
	b.write(t, "a")
	b.setACLs(t, rule(acl.Allow, acl.All, acl.Group, "*"), rule(acl.Allow, acl.All, acl.TransactionalID, "*"), rule(acl.Allow, acl.All, acl.Topic, "a"))
	for _, req := range []kmsg.Request{
		&kmsg.MetadataRequest{Version: 0},
		&kmsg.MetadataRequest{Version: 12},
		&kmsg.DescribeTopicPartitionsRequest{ResponsePartitionLimit: 100},
		&kmsg.DescribeTopicPartitionsRequest{ResponsePartitionLimit: 1, Cursor: &kmsg.DescribeTopicPartitionsRequestCursor{Topic: "a"}},
		&kmsg.OffsetFetchRequest{Version: 7, Group: "billing"},
		&kmsg.OffsetFetchRequest{Version: 8, Groups: []kmsg.OffsetFetchRequestGroup{{Group: "billing"}}},
		&kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{"checkout"}},
		&kmsg.DescribeLogDirsRequest{Version: 1},
		&kmsg.DescribeLogDirsRequest{Version: 2},
	} {
		version := upTo(req.GetVersion())
		matches(t, b.ask(t, b.open.client(t, version), req), "orders")
		if got := b.ask(t, b.as(t, "alice", version), req); strings.Contains(got, "orders") {
			t.Errorf("%T reveals the topic: %s", req, got)
		}
	}
}

func TestPartlyAuthorizedRequests(t *testing.T) {
	b := startSecured(t)
	b.setACLs(t, rule(acl.Allow, acl.Read, acl.Topic, "*"), rule(acl.Allow, acl.Create, acl.Topic, "auto"),
		rule(acl.Allow, acl.Create, acl.Topic, "mine"), rule(acl.Allow, acl.Create, acl.Topic, "__consumer_offsets"), rule(acl.Allow, acl.Read, acl.Group, "g"))
	alice := b.as(t, "alice")
	matches(t, b.ask(t, alice, &kmsg.MetadataRequest{
		AllowAutoTopicCreation: true, IncludeTopicAuthorizedOperations: true, Topics: []kmsg.MetadataRequestTopic{{Topic: new("other")}, {Topic: new("auto")}},
	}), `"ErrorCode":29,"Topic":"other".*"ErrorCode":0,"Topic":"auto".*"AuthorizedOperations":296`) // read, create, describe
	matches(t, b.ask(t, alice, &kmsg.CreateTopicsRequest{Topics: []kmsg.CreateTopicsRequestTopic{
		{Topic: "other", NumPartitions: 1, ReplicationFactor: 1}, {Topic: "mine", NumPartitions: 1, ReplicationFactor: 1},
	}}), `"mine".*"ErrorCode":0.*"ConfigErrorCode":29,"NumPartitions":-1.*"other".*"ErrorCode":29`)
	matches(t, b.ask(t, alice, &kmsg.FindCoordinatorRequest{CoordinatorKeys: []string{"theirs"}}), `"ErrorCode":30`)
	matches(t, b.ask(t, alice, &kmsg.DescribeClusterRequest{EndpointType: 1, IncludeClusterAuthorizedOperations: true}), `"ClusterAuthorizedOperations":0`)
	topics, err := b.adm.ListTopicsWithInternal(b.ctx)
	must.NoError(t, err)
	if !slices.Equal(topics.Names(), []string{"auto", "mine"}) {
		t.Errorf("got topics %v, want [auto mine]", topics.Names())
	}
	groups, err := (&kmsg.DescribeGroupsRequest{Groups: []string{"g"}, IncludeAuthorizedOperations: true}).RequestWith(b.ctx, b.as(t, "alice", upTo(5)))
	must.NoError(t, err)
	matches(t, shown(groups), `"AuthorizedOperations":264`) // read, describe
}

func TestExactlyOnceWithTheDocumentedPermissions(t *testing.T) {
	b := startSecured(t)
	b.write(t, "in")
	b.write(t, "out")
	b.setACLs(t, rule(acl.Allow, acl.Read, acl.Topic, "in"), rule(acl.Allow, acl.Read, acl.Group, "g"),
		rule(acl.Allow, acl.Write, acl.Topic, "out"), rule(acl.Allow, acl.Write, acl.TransactionalID, "tx"))
	s, err := kgo.NewGroupTransactSession(append(b.as(t, "alice").Opts(), kgo.TransactionalID("tx"), kgo.ConsumerGroup("g"), kgo.ConsumeTopics("in"))...)
	must.NoError(t, err)
	defer s.Close()
	must.NoError(t, s.PollFetches(b.ctx).Err())
	must.NoError(t, s.Begin())
	must.NoError(t, s.ProduceSync(b.ctx, &kgo.Record{Topic: "out"}).FirstErr())
	if committed, err := s.End(b.ctx, kgo.TryCommit); err != nil || !committed {
		t.Fatalf("committed: %v, %v", committed, err)
	}
}

func TestRegexSubscriptionsFollowACLs(t *testing.T) {
	b := startSecured(t)
	b.write(t, "eu")
	b.write(t, "us")
	b.setACLs(t, rule(acl.Allow, acl.Read, acl.Group, "g"), rule(acl.Allow, acl.Read, acl.Topic, "eu"))
	alice := b.as(t, "alice")
	beat := &kmsg.ConsumerGroupHeartbeatRequest{
		Group: "g", MemberID: "m", RebalanceTimeoutMillis: 60_000, SubscribedTopicRegex: new(".*"), Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
	}
	assigned := func(want int) {
		t.Helper()
		resp, err := beat.RequestWith(b.ctx, alice)
		must.NoError(t, err)
		if resp.Assignment == nil || len(resp.Assignment.Topics) != want {
			t.Fatalf("want %d topics: %s", want, shown(resp))
		}
		beat.MemberEpoch = resp.MemberEpoch
	}
	// franz-go does not retry a raw heartbeat while the coordinator is loading.
	awaitAnswer(t, &b.open, &kmsg.FindCoordinatorRequest{Version: 3, CoordinatorKey: "g"}, func(r *kmsg.FindCoordinatorResponse) int16 { return r.ErrorCode })
	awaitAnswer(t, &b.open, &kmsg.OffsetFetchRequest{Version: 7, Group: "g"}, func(r *kmsg.OffsetFetchResponse) int16 { return r.ErrorCode })
	assigned(1)
	b.addACLs(t, rule(acl.Allow, acl.Read, acl.Topic, "us"))
	assigned(2)
	b.addACLs(t, rule(acl.Deny, acl.All, acl.Topic, "eu"))
	assigned(1)
}

// fetchFrom returns a request of version 12 that opens a session.
func fetchFrom(topic string, offset int64) *kmsg.FetchRequest {
	req, p := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	p.FetchOffset, p.PartitionMaxBytes = offset, 1<<20
	req.ReplicaID, req.SessionEpoch = -1, 0
	req.Topics = []kmsg.FetchRequestTopic{{Topic: topic, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	return req
}

func TestFetchSessionsFollowACLs(t *testing.T) {
	b := startSecured(t)
	b.write(t, "orders")
	b.setACLs(t, rule(acl.Allow, acl.Read, acl.Topic, "orders"))
	alice, bob, req := b.as(t, "alice", upTo(12)), b.as(t, "bob", upTo(12)), fetchFrom("orders", 1)
	opened, err := req.RequestWith(b.ctx, alice.SeedBrokers()[0])
	must.NoError(t, err)

	// Another user can neither close the session nor continue it.
	req.Topics, req.SessionID, req.SessionEpoch = nil, opened.SessionID, -1
	b.ask(t, bob, req)
	req.SessionEpoch = 1
	matches(t, b.ask(t, bob, req), `"ErrorCode":70`)

	// A poll is denied whether it began before the change or after it.
	req.MinBytes, req.MaxWaitMillis = 1, 60_000
	polled := make(chan string)
	go func() {
		resp, err := req.RequestWith(b.ctx, alice.SeedBrokers()[0])
		polled <- fmt.Sprint(shown(resp), err)
	}()
	b.write(t, "meanwhile")
	b.setACLs(t)
	b.write(t, "orders")
	matches(t, <-polled, `"ErrorCode":29,"HighWatermark":-1.*"RecordBatches":(null|"")`)
}
