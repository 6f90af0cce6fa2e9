package broker_test

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/test/must"
)

func TestOffsetsByTopicID(t *testing.T) {
	t.Parallel()
	j := openJobs(t, startBroker(t, nil))
	unknown, at := [16]byte{1}, []kmsg.OffsetCommitRequestTopicPartition{{Offset: 7}}
	committed := awaitAnswer(t, j.testBroker, &kmsg.OffsetCommitRequest{Version: 10, Group: "g", Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{
		{TopicID: j.id, Partitions: at}, {TopicID: unknown, Partitions: at},
	}}, func(r *kmsg.OffsetCommitResponse) int16 { return r.Topics[0].Partitions[0].ErrorCode })
	if other := committed.Topics[1]; committed.Topics[0].TopicID != j.id || other.TopicID != unknown || other.Partitions[0].ErrorCode != int16(protocol.UnknownTopicID) {
		t.Errorf("commit: %s", shown(committed))
	}
	fetch := func(topics []kmsg.OffsetFetchRequestGroupTopic) (got string) {
		req := &kmsg.OffsetFetchRequest{Version: 10, Groups: []kmsg.OffsetFetchRequestGroup{{Group: "g", MemberEpoch: -1, Topics: topics}}}
		for _, topic := range raw(t, j.addr, req).(*kmsg.OffsetFetchResponse).Groups[0].Topics {
			got += fmt.Sprint(topic.TopicID == j.id, " ", topic.Partitions[0].Offset, " ", protocol.ErrorCode(topic.Partitions[0].ErrorCode), ";")
		}
		return got
	}
	if all := fetch(nil); all != "true 7 NONE;" {
		t.Errorf("fetch all offsets: %s", all)
	}
	if named := fetch([]kmsg.OffsetFetchRequestGroupTopic{{TopicID: j.id, Partitions: []int32{0}}, {TopicID: unknown, Partitions: []int32{0}}}); named != "true 7 NONE;false -1 UNKNOWN_TOPIC_ID;" {
		t.Errorf("fetch two offsets: %s", named)
	}
}

func TestTransactionalCommitsReportEpochs(t *testing.T) {
	t.Parallel()
	j := openJobs(t, startBroker(t, nil))
	producer := j.client(t, kgo.TransactionalID("tx"))
	id, epoch, err := producer.ProducerID(j.ctx)
	must.NoError(t, err)
	expect := func(version int16, want protocol.ErrorCode) {
		t.Helper()
		req := &kmsg.TxnOffsetCommitRequest{
			Version: version, TransactionalID: "tx", ProducerID: id, ProducerEpoch: epoch, Group: "g", MemberID: "a", Generation: 9,
			Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: "jobs", TopicID: j.id, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{}}}},
		}
		awaitTrue(j.ctx, t, fmt.Sprint(want, " in version ", version), func() bool {
			return raw(t, j.addr, req).(*kmsg.TxnOffsetCommitResponse).Topics[0].Partitions[0].ErrorCode == int16(want)
		})
	}
	expect(5, protocol.IllegalGeneration)
	expect(6, protocol.GroupIDNotFound)
	awaitAnswer(t, j.testBroker, &kmsg.ConsumerGroupHeartbeatRequest{
		Version: 1, Group: "g", MemberID: "a", RebalanceTimeoutMillis: 60_000, SubscribedTopicNames: []string{"jobs"}, Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
	}, func(r *kmsg.ConsumerGroupHeartbeatResponse) int16 { return r.ErrorCode })
	expect(5, protocol.IllegalGeneration)
	expect(6, protocol.StaleMemberEpoch)
}

func TestErrorsOfTheNewestVersions(t *testing.T) {
	t.Parallel()
	j := openJobs(t, startBroker(t, nil))
	expect := func(what string, got int16, want protocol.ErrorCode) {
		t.Helper()
		if protocol.ErrorCode(got) != want {
			t.Errorf("%s: got %s, want %s", what, protocol.ErrorCode(got), want)
		}
	}
	produced := raw(t, j.addr, &kmsg.ProduceRequest{Version: 13, Acks: -1, Topics: []kmsg.ProduceRequestTopic{
		{TopicID: [16]byte{1}, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: make([]byte, 100)}}},
	}}).(*kmsg.ProduceResponse)
	expect("produce to an unknown id", produced.Topics[0].Partitions[0].ErrorCode, protocol.UnknownTopicID)

	for version, want := range map[int16]protocol.ErrorCode{5: protocol.None, 6: protocol.GroupIDNotFound} {
		described := raw(t, j.addr, &kmsg.DescribeGroupsRequest{Version: version, Groups: []string{"workers"}}).(*kmsg.DescribeGroupsResponse)
		expect(fmt.Sprint("describe a share group as a classic one in v", version), described.Groups[0].ErrorCode, want)
	}
	found := raw(t, j.addr, &kmsg.FindCoordinatorRequest{Version: 6, CoordinatorType: 2, CoordinatorKeys: []string{"a:b:AQIDAAAAAAAAAAAAAAAAAA:0", "workers", "workers:jobs:0"}}).(*kmsg.FindCoordinatorResponse)
	expect("find share state", found.Coordinators[0].ErrorCode, protocol.None)
	expect("find share state by a group's id", found.Coordinators[1].ErrorCode, protocol.InvalidRequest)
	expect("find share state by a topic's name", found.Coordinators[2].ErrorCode, protocol.InvalidRequest)

	cluster := raw(t, j.addr, &kmsg.MetadataRequest{Version: 13}).(*kmsg.MetadataResponse)
	self := cluster.Brokers[0].NodeID
	for _, c := range []struct {
		cluster *string
		node    int32
		want    protocol.ErrorCode
	}{
		{nil, -1, protocol.None},
		{cluster.ClusterID, self, protocol.None},
		{nil, self, protocol.InvalidRequest},
		{new("other"), self, protocol.RebootstrapRequired},
		{cluster.ClusterID, self + 1, protocol.RebootstrapRequired},
	} {
		req := &kmsg.ApiVersionsRequest{Version: 5, ClientSoftwareName: "test", ClientSoftwareVersion: "1", ClusterID: c.cluster, NodeID: c.node}
		expect(fmt.Sprintf("connect to %+v", c), raw(t, j.addr, req).(*kmsg.ApiVersionsResponse).ErrorCode, c.want)
	}
}
