package core_test

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/acl"
)

// setQuota removes the quota if the rate is 0.
func (b *securedBroker) setQuota(t *testing.T, key string, rate float64, entity ...kadm.ClientQuotaEntityComponent) {
	t.Helper()
	altered, err := b.adm.AlterClientQuotas(b.ctx, []kadm.AlterClientQuotaEntry{{Entity: entity, Ops: []kadm.AlterClientQuotaOp{{Key: key, Value: rate, Remove: rate == 0}}}})
	must(t, err)
	must(t, altered[0].Err)
}

var userAlice = kadm.ClientQuotaEntityComponent{Type: "user", Name: new("alice")}

// startLimited gives alice one quota and every permission on topics.
func startLimited(t *testing.T, key string, rate float64) *securedBroker {
	b := startSecured(t)
	b.write(t, "orders")
	b.setACLs(t, rule(acl.Allow, acl.All, acl.Topic, "*"))
	b.setQuota(t, key, rate, userAlice)
	return b
}

const (
	throttled    = `"ThrottleMillis":[1-9]`
	notThrottled = `"ThrottleMillis":0`
)

// Without acknowledgements a client never sees throttle_time_ms, so only muting can slow it down.
func TestProduceQuotaMutes(t *testing.T) {
	b := startLimited(t, "producer_byte_rate", 100_000)
	alice := b.as(t, "alice", kgo.RequiredAcks(kgo.NoAck()), kgo.DisableIdempotentWrite(), kgo.ProducerBatchCompression(kgo.NoCompression()))
	begun := time.Now()
	for _, size := range []int{150_000, 1} {
		must(t, alice.ProduceSync(b.ctx, &kgo.Record{Topic: "orders", Value: make([]byte, size)}).FirstErr())
	}
	reader := b.open.client(t, kgo.ConsumeTopics("orders"))
	for n := 0; n < 3; {
		fetches := reader.PollFetches(b.ctx)
		must(t, fetches.Err())
		n += fetches.NumRecords()
	}
	if took := time.Since(begun); took < 500*time.Millisecond {
		t.Errorf("half a second over the quota, and the next record arrived after %v", took)
	}
}

// produceOf returns a request of a little more than size bytes.
func produceOf(size int) *kmsg.ProduceRequest {
	return &kmsg.ProduceRequest{Version: 7, Acks: 1, Topics: []kmsg.ProduceRequestTopic{
		{Topic: "missing", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: make([]byte, size)}}},
	}}
}

func TestProduceQuotaSurvivesReconnecting(t *testing.T) {
	b := startLimited(t, "producer_byte_rate", 10_000)
	begun := time.Now()
	for _, size := range []int{20_000, 100} {
		b.ask(t, b.as(t, "alice"), produceOf(size))
	}
	if took := time.Since(begun); took < time.Second {
		t.Errorf("a second over the quota, and a new connection was served after %v", took)
	}
	matches(t, b.ask(t, b.as(t, "alice"), produceOf(60_000)), `"ThrottleMillis":\d{3},`)
	matches(t, b.ask(t, b.as(t, "bob"), produceOf(60_000)), notThrottled)
}

// franz-go sleeps for throttle_time_ms, so it must be told little of a debt that lasts for hours.
func TestChangedQuotaEndsAPause(t *testing.T) {
	b := startLimited(t, "consumer_byte_rate", 1e12)
	create := func(topic string) kmsg.Request {
		return &kmsg.CreateTopicsRequest{Topics: []kmsg.CreateTopicsRequestTopic{{Topic: topic, NumPartitions: 1, ReplicationFactor: 1}}}
	}
	for _, tt := range []struct {
		name, key string
		from, to  float64
		version   int16
		req       kmsg.Request
		muted     bool
	}{
		{"raised for a producer", "producer_byte_rate", 1, 1e12, 7, produceOf(10_000), true},
		{"removed for a producer", "producer_byte_rate", 1, 0, 7, produceOf(10_000), true},
		{"topic changes are refused", "controller_mutation_rate", 0.0001, 0, 7, create("a"), false},
		{"topic changes are delayed", "controller_mutation_rate", 0.0001, 0, 4, create("b"), true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			alice := b.as(t, "alice", upTo(tt.version))
			b.setQuota(t, tt.key, tt.from, userAlice)
			matches(t, b.ask(t, alice, tt.req), `"ThrottleMillis":500,`)
			paused := time.Now()
			var resp kmsg.Response
			done := make(chan error, 1)
			again := func() {
				var err error
				resp, err = alice.SeedBrokers()[0].Request(b.ctx, tt.req)
				done <- err
			}
			if tt.muted {
				go again()
				time.Sleep(700 * time.Millisecond) // unless muted, the request is now answered under the old quota
			}
			b.setQuota(t, tt.key, tt.to, userAlice)
			if !tt.muted {
				again()
			}
			must(t, <-done)
			matches(t, shown(resp), notThrottled)
			if took := time.Since(paused); took > 5*time.Second {
				t.Errorf("the pause ran its course of %v", took)
			}
		})
	}
}

func TestConsumerPausesInSteps(t *testing.T) {
	b := startLimited(t, "consumer_byte_rate", 7) // the batch costs 9 s
	alice := b.as(t, "alice", upTo(12))
	matches(t, b.ask(t, alice, fetchFrom("orders", 0)), `"ThrottleMillis":500,.*"RecordBatches":"\w`)
	matches(t, b.ask(t, alice, fetchFrom("orders", 0)), `"ThrottleMillis":500,.*"Topics":null`)
	b.setQuota(t, "consumer_byte_rate", 0, userAlice)
	matches(t, b.ask(t, alice, fetchFrom("orders", 0)), notThrottled+`.*"RecordBatches":"\w`)
}

func TestFetchQuotaSurvivesReconnecting(t *testing.T) {
	b := startLimited(t, "consumer_byte_rate", 1)
	fetch := func() string { return b.ask(t, b.as(t, "alice", upTo(12)), fetchFrom("orders", 0)) }
	matches(t, fetch(), throttled+`.*"RecordBatches":"\w`)
	matches(t, fetch(), throttled+`.*"Topics":null`)
	b.setQuota(t, "consumer_byte_rate", 1e12, userAlice)
	matches(t, fetch(), notThrottled+`.*"RecordBatches":"\w`)
}

func TestRequestQuota(t *testing.T) {
	b := startLimited(t, "request_percentage", 1e-9)
	for _, req := range []kmsg.Request{kmsg.NewPtrMetadataRequest(), kmsg.NewPtrListGroupsRequest(), kmsg.NewPtrProduceRequest(), fetchFrom("orders", 0)} {
		for alice := b.as(t, "alice", upTo(12)); strings.Contains(b.ask(t, alice, req), notThrottled); {
			must(t, b.ctx.Err())
		}
		matches(t, b.ask(t, b.as(t, "bob", upTo(12)), req), notThrottled)
	}
}

func TestMutationQuota(t *testing.T) {
	b := startLimited(t, "controller_mutation_rate", 0.001)
	ask := func(version int16, req kmsg.Request) string { return b.ask(t, b.as(t, "alice", upTo(version)), req) }
	create := &kmsg.CreateTopicsRequest{ValidateOnly: true, Topics: []kmsg.CreateTopicsRequestTopic{
		{Topic: "a", NumPartitions: 2, ReplicationFactor: 1}, {Topic: "b", NumPartitions: 1, ReplicationFactor: 1},
	}}
	matches(t, ask(7, create), notThrottled+`.*"ErrorCode":0.*"ErrorCode":0`)
	create.ValidateOnly = false
	matches(t, ask(7, create), `"ThrottleMillis":500,.*"a".*"ErrorCode":0.*"b".*"ErrorCode":89`)
	matches(t, ask(3, &kmsg.CreatePartitionsRequest{Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: "a", Count: 3}}}), throttled+`.*"ErrorCode":89`)
	matches(t, ask(12, &kmsg.MetadataRequest{AllowAutoTopicCreation: true, Topics: []kmsg.MetadataRequestTopic{{Topic: new("c")}}}), `"ErrorCode":3,`)
	remove := &kmsg.DeleteTopicsRequest{TopicNames: []string{"a"}}
	matches(t, ask(5, remove), throttled+`.*"ErrorCode":89`)
	matches(t, ask(4, remove), `"ThrottleMillis":500,.*"ErrorCode":0`) // too old to be refused
}

func TestDescribeClientQuotas(t *testing.T) {
	b := startLimited(t, "producer_byte_rate", 1e9)
	b.setQuota(t, "producer_byte_rate", 1e9, userAlice, kadm.ClientQuotaEntityComponent{Type: "client-id"})
	b.setQuota(t, "producer_byte_rate", 1e9, kadm.ClientQuotaEntityComponent{Type: "user"})
	type filter = []kadm.DescribeClientQuotaComponent
	for _, tt := range []struct {
		filter        filter
		loose, strict int
	}{
		{nil, 3, 0},
		{filter{{Type: "user", MatchName: new("alice")}}, 2, 1},
		{filter{{Type: "user", MatchType: kmsg.QuotasMatchTypeDefault}}, 1, 1},
		{filter{{Type: "user", MatchType: kmsg.QuotasMatchTypeAny}}, 3, 2},
		{filter{{Type: "ip", MatchType: kmsg.QuotasMatchTypeAny}}, 0, 0},
	} {
		for strict, want := range map[bool]int{false: tt.loose, true: tt.strict} {
			if got, err := b.adm.DescribeClientQuotas(b.ctx, strict, tt.filter); err != nil || len(got) != want {
				t.Errorf("%+v, strict %v: %v, %v, want %d entities", tt.filter, strict, got, err, want)
			}
		}
	}
}
