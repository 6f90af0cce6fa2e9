package core_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol"
)

// TestRepeatedNamesAreAnsweredOnce checks that repeating a name, at a few bytes each, does not add kilobytes to the
// response each time.
func TestRepeatedNamesAreAnsweredOnce(t *testing.T) {
	b := startBroker(t, nil)
	ctx := within(t, time.Minute)
	client := b.client(t, kgo.ConsumerGroup("readers"), kgo.ConsumeTopics("wide"))
	_, err := kadm.NewClient(client).CreateTopics(ctx, 100, 1, nil, "wide", "other")
	must(t, err)
	must(t, client.ProduceSync(ctx, &kgo.Record{Topic: "wide", Value: []byte("x")}).FirstErr())
	must(t, client.PollFetches(ctx).Err()) // the group exists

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
	must(t, err)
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
