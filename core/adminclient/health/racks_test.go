package health

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient/diagnosis"
	"github.com/quorate/quorate/core/adminclient/logletstatus"
)

// inRacks returns a cluster with a voter for each letter, which is its rack, or "-" for none. An upper-case one is cordoned.
func inRacks(letters string) Facts {
	f, placement := Facts{Quorum: &kmsg.DescribeQuorumResponseTopicPartition{LeaderID: 1}}, diagnosis.Placement{}
	for i, letter := range strings.Split(letters, "") {
		b := kmsg.DescribeClusterResponseBroker{NodeID: int32(i + 1)}
		if letter != "-" {
			b.Rack = new(strings.ToLower(letter))
		}
		if letter != strings.ToLower(letter) {
			placement.Cordoned = append(placement.Cordoned, b.NodeID)
		}
		f.Brokers = append(f.Brokers, b)
		f.Quorum.CurrentVoters = append(f.Quorum.CurrentVoters, kmsg.DescribeQuorumResponseTopicPartitionReplicaState{ReplicaID: b.NodeID})
	}
	f.Evidence.Views = map[int32]diagnosis.View{1: {Broker: 1, Placement: placement}}
	return f
}

func TestRackLoss(t *testing.T) {
	type ids = []int32
	for name, tt := range map[string]struct {
		racks    string
		replicas ids
		minISR   int
		backend  string
		want     []string
	}{
		"no racks":         {"---", ids{1, 2, 3}, 3, "", nil},
		"one rack":         {"aaa", ids{1, 2, 3}, 2, "", nil},
		"three zones":      {"abc", ids{1, 2, 3}, 2, "raft", nil},
		"a pair":           {"abC", ids{1, 2}, 1, "", nil},
		"two sites":        {"aabbC", ids{1, 2, 3, 4}, 2, "", nil},
		"an even number":   {"aabbC", ids{1, 2, 3, 4}, 2, "raft", nil},
		"a single replica": {"abc", ids{1}, 2, "", nil},
		"most voters":      {"aab", ids{1, 3}, 1, "", []string{"the loss of rack a would stop the metadata log, by taking 2 of 3 voters"}},
		"half the voters":  {"aabb", ids{1, 3}, 1, "", []string{"rack a", "rack b"}},
		"no rack on some":  {"--a", ids{1, 3}, 1, "", []string{"the loss of the brokers without a rack"}},
		"a pair that needs both": {"abC", ids{1, 2}, 2, "", []string{
			"orders: the loss of rack a or rack b would stop 1 of 2 partitions, leaving 1 of 2 replicas where 2 must be in sync; add replicas in other racks, or set the topic's min.insync.replicas to 1",
		}},
		"a minimum above the replicas": {"abc", ids{1, 2}, 3, "", []string{"where 2 must be in sync"}},
		"three replicas in two sites":  {"aabbC", ids{1, 2, 3}, 2, "", []string{"rack a would stop 1 of 2 partitions, leaving 1 of 3 replicas where 2 must be in sync; add replicas"}},
		"a backend in two sites":       {"aabbC", ids{1, 3, 4}, 1, "raft", []string{"rack b would stop 1 of 2 partitions, leaving 1 of 3 replicas where 2 must be in sync; a backend needs"}},
		"badly spread":                 {"aabbc", ids{1, 2, 3}, 2, "raft", []string{"; run quorate cluster rebalance"}},
		"both in one site":             {"aabbC", ids{1, 2}, 1, "", []string{"leaving 0 of 2 replicas where 1 must be in sync; run quorate cluster rebalance"}},
		"the others are drained":       {"aaBBC", ids{1, 2}, 1, "", []string{"add a broker in another rack"}},
		"an unknown minimum":           {"abc", ids{1, 2}, 0, "", []string{"not checked: reading min.insync.replicas"}},
	} {
		t.Run(name, func(t *testing.T) {
			f, state := inRacks(tt.racks), OK
			f.MinISR, f.Replication.Topics = map[string]int{"orders": tt.minISR}, map[string]logletstatus.Topic{"orders": {Wanted: tt.backend}}
			f.Topics = kadm.TopicDetails{"orders": {Topic: "orders", Partitions: kadm.PartitionDetails{
				0: {Topic: "orders", Replicas: tt.replicas, ISR: tt.replicas},
				1: {Topic: "orders", Partition: 1, Replicas: ids{1}, ISR: ids{1}},
			}}}
			if tt.want != nil {
				state = Warning
			}
			wantFinding(t, f, rackRule, state, tt.want...)
		})
	}
}

func TestRackLossCoversInternalAndHiddenTopics(t *testing.T) {
	f := inRacks("aabbC")
	f.Replication.Hidden = &logletstatus.Hidden{Partitions: 1}
	wantFinding(t, f, rackRule, Warning, notChecked+hiddenTopics)
	f.Topics, f.MinISR = kadm.TopicDetails{}, map[string]int{}
	for _, name := range []string{"__consumer_offsets", "orders"} {
		f.Topics[name] = kadm.TopicDetail{Topic: name, IsInternal: name != "orders", Partitions: kadm.PartitionDetails{0: {Topic: name, Replicas: []int32{1, 2, 3}}}}
		f.MinISR[name] = 2
	}
	wantFinding(t, f, rackRule, Warning, "orders: ", "__consumer_offsets: ")
}
