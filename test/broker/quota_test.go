package broker_test

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/test/must"
)

// setQuota sets a quota, or removes it if the rate is 0.
func (b *securedBroker) setQuota(t *testing.T, key string, rate float64, entity ...kadm.ClientQuotaEntityComponent) {
	t.Helper()
	altered, err := b.adm.AlterClientQuotas(b.ctx, []kadm.AlterClientQuotaEntry{{Entity: entity, Ops: []kadm.AlterClientQuotaOp{{Key: key, Value: rate, Remove: rate == 0}}}})
	must.NoError(t, err)
	must.NoError(t, altered[0].Err)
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
		must.NoError(t, alice.ProduceSync(b.ctx, &kgo.Record{Topic: "orders", Value: make([]byte, size)}).FirstErr())
	}
	reader := b.open.client(t, kgo.ConsumeTopics("orders"))
	for n := 0; n < 3; {
		fetches := reader.PollFetches(b.ctx)
		must.NoError(t, fetches.Err())
		n += fetches.NumRecords()
	}
	if took := time.Since(begun); took < 500*time.Millisecond {
		t.Errorf("got the next record after %v, want a pause of at least 500ms", took)
	}
}

// produceOfSize returns a request of a little more than size bytes.
func produceOfSize(size int) *kmsg.ProduceRequest {
	return &kmsg.ProduceRequest{Version: 7, Acks: 1, Topics: []kmsg.ProduceRequestTopic{
		{Topic: "missing", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: make([]byte, size)}}},
	}}
}

func TestProduceQuotaSurvivesReconnecting(t *testing.T) {
	b := startLimited(t, "producer_byte_rate", 10_000)
	begun := time.Now()
	for _, size := range []int{20_000, 100} {
		b.ask(t, b.as(t, "alice"), produceOfSize(size))
	}
	if took := time.Since(begun); took < time.Second {
		t.Errorf("a new connection was served after %v, want a pause of at least 1s", took)
	}
	matches(t, b.ask(t, b.as(t, "alice"), produceOfSize(60_000)), `"ThrottleMillis":\d{3},`)
	matches(t, b.ask(t, b.as(t, "bob"), produceOfSize(60_000)), notThrottled)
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
			must.NoError(t, b.ctx.Err())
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
	matches(t, ask(4, remove), `"ThrottleMillis":500,.*"ErrorCode":0`) // v4 predates THROTTLING_QUOTA_EXCEEDED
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
				t.Errorf("filter %+v, strict %v: got %v, %v; want %d entities", tt.filter, strict, got, err, want)
			}
		}
	}
}
