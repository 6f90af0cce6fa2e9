package broker_test

import (
	"bytes"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/broker"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/slow"
)

// The large requests that administrators of big clusters send are all answered.
//
//test:omit race
func TestLargeRequests(t *testing.T) {
	slow.Test(t)
	b := startBroker(t, func(c *broker.Config) { c.Static["auto.create.topics.enable"] = "false" })
	const n = 25_000
	names := make([]string, n)
	for i := range names {
		names[i] = fmt.Sprintf("%05d-%s", i, strings.Repeat("x", 36))
	}
	metadata := kmsg.NewPtrMetadataRequest()
	metadata.Version = 9
	configs := kmsg.NewPtrDescribeConfigsRequest()
	configs.Version = 4
	alter := kmsg.NewPtrIncrementalAlterConfigsRequest()
	alter.Version = 1
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Version, create.ValidateOnly, create.TimeoutMillis = 7, true, 60_000
	commit := kmsg.NewPtrOffsetCommitRequest()
	commit.Version, commit.Group = 8, "g"
	fetch := kmsg.NewPtrOffsetFetchRequest()
	fetch.Version, fetch.Group = 7, "g"
	offsets := kmsg.NewPtrListOffsetsRequest()
	offsets.Version = 7
	records := kmsg.NewPtrFetchRequest()
	records.Version, records.ReplicaID, records.MaxBytes, records.SessionEpoch = 11, -1, 1<<20, -1
	for _, name := range names {
		metadata.Topics = append(metadata.Topics, kmsg.MetadataRequestTopic{Topic: &name})
		configs.Resources = append(configs.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name})
		alter.Resources = append(alter.Resources, kmsg.IncrementalAlterConfigsRequestResource{
			ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name,
			Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "retention.ms", Value: new("1000000")}},
		})
		create.Topics = append(create.Topics, kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: 1, ReplicationFactor: 1})
		commit.Topics = append(commit.Topics, kmsg.OffsetCommitRequestTopic{Topic: name, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{}}})
		fetch.Topics = append(fetch.Topics, kmsg.OffsetFetchRequestTopic{Topic: name, Partitions: []int32{0}})
		offsets.Topics = append(offsets.Topics, kmsg.ListOffsetsRequestTopic{Topic: name, Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Timestamp: -1}}})
		records.Topics = append(records.Topics, kmsg.FetchRequestTopic{Topic: name, Partitions: []kmsg.FetchRequestTopicPartition{{CurrentLeaderEpoch: -1}}})
	}
	find := kmsg.NewPtrFindCoordinatorRequest()
	find.Version, find.CoordinatorKey = 3, "g"
	awaitAnswer(t, b, find, func(r *kmsg.FindCoordinatorResponse) int16 { return r.ErrorCode })
	awaitAnswer(t, b, fetch, func(r *kmsg.OffsetFetchResponse) int16 { return r.ErrorCode }) // the coordinator loads its partition
	for _, req := range []kmsg.Request{metadata, configs, alter, create, commit, fetch, offsets, records} {
		t.Run(kmsg.NameForKey(req.Key()), func(t *testing.T) {
			if size := len(frameOf(req)); size < 1<<20 {
				t.Fatalf("the request has only %d bytes", size)
			}
			resp := reflect.ValueOf(raw(t, b.addr, req)).Elem()
			answers := resp.FieldByName("Topics")
			if !answers.IsValid() {
				answers = resp.FieldByName("Resources")
			}
			if answers.Len() != n {
				t.Errorf("%d answers, want %d", answers.Len(), n)
			}
		})
	}
}

// The leader of a large group assigns megabytes once max.message.bytes of the offsets topic
// allows it.
func TestLargeAssignment(t *testing.T) {
	b := startBroker(t, nil)
	client := b.client(t)
	find := kmsg.NewPtrFindCoordinatorRequest()
	find.Version, find.CoordinatorKey = 3, "large"
	awaitAnswer(t, b, find, func(r *kmsg.FindCoordinatorResponse) int16 { return r.ErrorCode })
	_, err := kadm.NewClient(client).AlterTopicConfigs(within(t, 30*time.Second), []kadm.AlterConfig{{Name: "max.message.bytes", Value: new("20000000")}}, "__consumer_offsets")
	must.NoError(t, err)

	join := kmsg.NewPtrJoinGroupRequest()
	join.Version, join.Group, join.ProtocolType = 3, "large", "consumer"
	join.SessionTimeoutMillis, join.RebalanceTimeoutMillis = 30_000, 30_000
	join.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: bytes.Repeat([]byte("m"), 2<<20)}}
	joined := awaitAnswer(t, b, join, func(r *kmsg.JoinGroupResponse) int16 { return r.ErrorCode })

	sync := kmsg.NewPtrSyncGroupRequest()
	sync.Version, sync.Group, sync.Generation, sync.MemberID = 2, "large", joined.Generation, joined.MemberID
	assignment := bytes.Repeat([]byte("a"), 5<<20)
	sync.GroupAssignment = []kmsg.SyncGroupRequestGroupAssignment{{MemberID: joined.MemberID, MemberAssignment: assignment}}
	synced := awaitAnswer(t, b, sync, func(r *kmsg.SyncGroupResponse) int16 { return r.ErrorCode })
	if !bytes.Equal(synced.MemberAssignment, assignment) {
		t.Errorf("the assignment has %d bytes, want %d", len(synced.MemberAssignment), len(assignment))
	}
}

// awaitAnswer repeats a request until the coordinator is available.
func awaitAnswer[Resp kmsg.Response](t *testing.T, b *testBroker, req kmsg.Request, code func(Resp) int16) Resp {
	t.Helper()
	for ctx := within(t, time.Minute); ; {
		resp := raw(t, b.addr, req).(Resp)
		switch c := protocol.ErrorCode(code(resp)); {
		case c == protocol.None:
			return resp
		case ctx.Err() != nil, c != protocol.CoordinatorNotAvailable && c != protocol.CoordinatorLoadInProgress && c != protocol.NotCoordinator:
			t.Fatalf("%T: %s", req, c)
		}
		time.Sleep(20 * time.Millisecond)
	}
}
