package broker_test

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/test/must"
)

// TestRepeatedNamesAreAnsweredOnce checks that repeating a name, at a few bytes each, does not add kilobytes to the
// response each time.
func TestRepeatedNamesAreAnsweredOnce(t *testing.T) {
	b := startBroker(t, nil)
	ctx := within(t, time.Minute)
	client := b.client(t, kgo.ConsumerGroup("readers"), kgo.ConsumeTopics("wide"))
	_, err := kadm.NewClient(client).CreateTopics(ctx, 100, 1, nil, "wide", "other")
	must.NoError(t, err)
	must.NoError(t, client.ProduceSync(ctx, &kgo.Record{Topic: "wide", Value: []byte("x")}).FirstErr())
	must.NoError(t, client.PollFetches(ctx).Err()) // the group exists

	const times = 1000
	metadata := kmsg.NewPtrMetadataRequest()
	metadata.Version = 9
	configs := kmsg.NewPtrDescribeConfigsRequest()
	configs.Version = 4
	groups := kmsg.NewPtrDescribeGroupsRequest()
	groups.Version = 5
	offsets := kmsg.NewPtrOffsetFetchRequest()
	offsets.Version = 8
	quorum := kmsg.NewPtrDescribeQuorumRequest()
	quorum.Version = 1
	for zeros := range times { // all of them are broker 1
		configs.Resources = append(configs.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: strings.Repeat("0", zeros) + "1"})
	}
	for range times {
		for _, name := range []string{"wide", "other"} {
			metadata.Topics = append(metadata.Topics, kmsg.MetadataRequestTopic{Topic: new(name)})
			configs.Resources = append(configs.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name})
		}
		groups.Groups = append(groups.Groups, "readers")
		offsets.Groups = append(offsets.Groups, kmsg.OffsetFetchRequestGroup{Group: "readers", MemberEpoch: -1})
		quorum.Topics = append(quorum.Topics, kmsg.DescribeQuorumRequestTopic{
			Topic: "__cluster_metadata", Partitions: slices.Repeat([]kmsg.DescribeQuorumRequestTopicPartition{{}}, 3),
		})
	}
	got := map[string]int{
		"Metadata":        len(raw(t, b.addr, metadata).(*kmsg.MetadataResponse).Topics),
		"DescribeConfigs": len(raw(t, b.addr, configs).(*kmsg.DescribeConfigsResponse).Resources),
		"DescribeGroups":  len(raw(t, b.addr, groups).(*kmsg.DescribeGroupsResponse).Groups),
		"OffsetFetch":     len(raw(t, b.addr, offsets).(*kmsg.OffsetFetchResponse).Groups),
	}
	for _, topic := range raw(t, b.addr, quorum).(*kmsg.DescribeQuorumResponse).Topics {
		got["DescribeQuorum"] += len(topic.Partitions)
	}
	for name, want := range map[string]int{"Metadata": 2, "DescribeConfigs": 3, "DescribeGroups": 1, "OffsetFetch": 1, "DescribeQuorum": 1} {
		if got[name] != want {
			t.Errorf("%s has %d answers, want %d", name, got[name], want)
		}
	}
}

// TestRepeatedPartitionOfListOffsets repeats a partition, since each lookup may decompress a batch.
func TestRepeatedPartitionOfListOffsets(t *testing.T) {
	b := startBroker(t, nil)
	_, err := kadm.NewClient(b.client(t)).CreateTopics(within(t, time.Minute), 2, 1, nil, "orders")
	must.NoError(t, err)
	req := kmsg.NewPtrListOffsetsRequest()
	req.Version = 7
	for _, partition := range []int32{0, 1, 0} {
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Partition, p.Timestamp = partition, 5
		req.Topics = append(req.Topics, kmsg.ListOffsetsRequestTopic{Topic: "orders", Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}})
	}
	resp := raw(t, b.addr, req).(*kmsg.ListOffsetsResponse)
	for i, want := range []protocol.ErrorCode{protocol.InvalidRequest, protocol.None, protocol.InvalidRequest} {
		if got := protocol.ErrorCode(resp.Topics[i].Partitions[0].ErrorCode); got != want {
			t.Errorf("entry %d: got %v, want %v", i, got, want)
		}
	}
}

// TestThingsNamedTwice sends the requests for which a second mention changes the answer or the effect.
func TestThingsNamedTwice(t *testing.T) {
	b := startBroker(t, nil)
	ctx := within(t, time.Minute)
	client := b.client(t, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	admin := kadm.NewClient(client)
	created, err := admin.CreateTopics(ctx, 2, 1, nil, "orders", "gone")
	must.NoError(t, err)
	for range 5 {
		must.NoError(t, client.ProduceSync(ctx, &kgo.Record{Topic: "orders"}).FirstErr())
	}
	var offsets kadm.Offsets
	offsets.AddOffset("orders", 0, 1, -1)
	offsets.AddOffset("orders", 1, 0, -1)
	must.NoError(t, admin.CommitAllOffsets(ctx, "readers", offsets))

	const invalid = protocol.InvalidRequest
	byName, byID := kmsg.DeleteTopicsRequestTopic{Topic: new("orders")}, kmsg.DeleteTopicsRequestTopic{TopicID: created["orders"].ID}
	missing := kmsg.DeleteTopicsRequestTopic{Topic: new("missing")}
	deletion := func(topics ...kmsg.DeleteTopicsRequestTopic) kmsg.Request {
		return &kmsg.DeleteTopicsRequest{Version: 6, TimeoutMillis: 30_000, Topics: topics}
	}
	create := kmsg.CreateTopicsRequestTopic{Topic: "new", NumPartitions: 1, ReplicationFactor: 1}
	grow := kmsg.CreatePartitionsRequestTopic{Topic: "orders", Count: 3}
	set := kmsg.IncrementalAlterConfigsRequestResource{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "orders",
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "retention.ms", Value: new("123456789")}},
	}
	replace := kmsg.AlterConfigsRequestResource{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "orders",
		Configs: []kmsg.AlterConfigsRequestResourceConfig{{Name: "retention.ms", Value: new("123456789")}},
	}
	user, id := kmsg.AlterClientQuotasRequestEntryEntity{Type: "user", Name: new("a")}, kmsg.AlterClientQuotasRequestEntryEntity{Type: "client-id"}
	limit := func(entity ...kmsg.AlterClientQuotasRequestEntryEntity) kmsg.AlterClientQuotasRequestEntry {
		return kmsg.AlterClientQuotasRequestEntry{Entity: entity, Ops: []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: 1e6}}}
	}
	trim := func(offset int64) kmsg.DeleteRecordsRequestTopic {
		return kmsg.DeleteRecordsRequestTopic{Topic: "orders", Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: offset}}}
	}
	move := kmsg.AlterReplicaLogDirsRequestDir{Dir: "/nowhere", Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: "orders", Partitions: []int32{0, 0}}}}
	fetch := func(partition int32) kmsg.OffsetFetchRequestGroup {
		return kmsg.OffsetFetchRequestGroup{Group: "readers", MemberEpoch: -1, Topics: []kmsg.OffsetFetchRequestGroupTopic{{Topic: "orders", Partitions: []int32{partition}}}}
	}
	type codes = []protocol.ErrorCode
	for _, tt := range []struct {
		req  kmsg.Request
		want codes // all error codes of the response
	}{
		{deletion(byName, byName), codes{invalid}},
		{deletion(byID, byID, byID), codes{invalid}},
		{deletion(missing, byID, missing, byID), codes{invalid, invalid}},
		{deletion(byID, byName), codes{invalid}},
		{deletion(byID, byID, byName), codes{invalid}},
		{deletion(byName, byName, byID), codes{invalid}},
		{&kmsg.DeleteTopicsRequest{Version: 5, TimeoutMillis: 30_000, TopicNames: []string{"orders", "gone", "orders"}}, codes{0, invalid}},
		{&kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: 30_000, Topics: []kmsg.CreateTopicsRequestTopic{create, create}}, codes{invalid}},
		{&kmsg.CreatePartitionsRequest{Version: 3, TimeoutMillis: 30_000, Topics: []kmsg.CreatePartitionsRequestTopic{grow, grow}}, codes{invalid}},
		{&kmsg.IncrementalAlterConfigsRequest{Version: 1, Resources: []kmsg.IncrementalAlterConfigsRequestResource{set, set}}, codes{invalid, invalid}},
		{&kmsg.AlterConfigsRequest{Version: 2, Resources: []kmsg.AlterConfigsRequestResource{replace, replace}}, codes{invalid, invalid}},
		{&kmsg.AlterClientQuotasRequest{Version: 1, Entries: []kmsg.AlterClientQuotasRequestEntry{limit(user, id), limit(user), limit(id, user)}}, codes{0, invalid}},
		{&kmsg.DeleteRecordsRequest{Version: 2, Topics: []kmsg.DeleteRecordsRequestTopic{trim(4), trim(2)}}, codes{0}},
		{&kmsg.AlterReplicaLogDirsRequest{Version: 2, Dirs: []kmsg.AlterReplicaLogDirsRequestDir{move, move}}, codes{protocol.LogDirNotFound}},
		{&kmsg.DescribeProducersRequest{Topics: []kmsg.DescribeProducersRequestTopic{{Topic: "orders", Partitions: []int32{0}}, {Topic: "orders", Partitions: []int32{0, 1}}}}, codes{0, 0}},
		{&kmsg.OffsetFetchRequest{Version: 8, Groups: []kmsg.OffsetFetchRequestGroup{fetch(0), fetch(1)}}, codes{0, 0, 0, 0}}, // the response, the group, two partitions
		{&kmsg.DeleteGroupsRequest{Version: 2, Groups: []string{"readers", "readers"}}, codes{0}},
	} {
		if got := errorCodesIn(reflect.ValueOf(raw(t, b.addr, tt.req)).Elem()); !slices.Equal(got, tt.want) {
			t.Errorf("%T%+[1]v: got %v, want %v", tt.req, got, tt.want)
		}
	}

	metadata := raw(t, b.addr, &kmsg.MetadataRequest{Version: 9, Topics: []kmsg.MetadataRequestTopic{{Topic: new("orders")}, {Topic: new("new")}}}).(*kmsg.MetadataResponse)
	if topics := metadata.Topics; len(topics[0].Partitions) != 2 || len(topics[1].Partitions) != 0 {
		t.Errorf("got %+v, want orders unchanged and no new topic", topics)
	}
	starts, err := admin.ListStartOffsets(ctx, "orders")
	if start, _ := starts.Lookup("orders", 0); err != nil || start.Offset != 2 {
		t.Errorf("orders-0 starts at %d, %v; want the last offset in DeleteRecords, 2", start.Offset, err)
	}
	configs, err := admin.DescribeTopicConfigs(ctx, "orders")
	must.NoError(t, err)
	if slices.ContainsFunc(configs[0].Configs, func(c kadm.Config) bool { return c.MaybeValue() == "123456789" }) {
		t.Error("a refused setting was applied")
	}
}

// errorCodesIn returns all error codes of a response, in order.
func errorCodesIn(v reflect.Value) (codes []protocol.ErrorCode) {
	switch v.Kind() {
	case reflect.Slice:
		for i := range v.Len() {
			codes = append(codes, errorCodesIn(v.Index(i))...)
		}
	case reflect.Struct:
		for field, value := range v.Fields() {
			if field.Name == "ErrorCode" {
				codes = append(codes, protocol.ErrorCode(value.Int()))
			}
			codes = append(codes, errorCodesIn(value)...)
		}
	}
	return codes
}
