package health

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient/diagnosis"
	"github.com/quorate/quorate/core/adminclient/logletstatus"
	"github.com/quorate/quorate/core/adminclient/switchstatus"
	"github.com/quorate/quorate/core/humanize"
)

// healthy returns a cluster of three brokers with one partition.
func healthy() Facts {
	f := Facts{MinISR: map[string]int{"orders": 2}, Versions: map[int32]*kmsg.ApiVersionsResponse{}}
	f.Quorum = &kmsg.DescribeQuorumResponseTopicPartition{LeaderID: 1, HighWatermark: 5000}
	for id := int32(1); id <= 3; id++ {
		f.Brokers = append(f.Brokers, kmsg.DescribeClusterResponseBroker{NodeID: id})
		f.Quorum.CurrentVoters = append(f.Quorum.CurrentVoters, kmsg.DescribeQuorumResponseTopicPartitionReplicaState{
			ReplicaID: id, LogEndOffset: 5000 - int64(id), LastFetchTimestamp: 1e6 - int64(id),
		})
		f.Versions[id] = version(2, 2)
	}
	partition(&f, kadm.PartitionDetail{Leader: 1, ISR: []int32{1, 2, 3}})
	return f
}

func partition(f *Facts, p kadm.PartitionDetail) {
	p.Topic, p.Replicas = "orders", []int32{1, 2, 3}
	f.Topics = kadm.TopicDetails{"orders": {Topic: "orders", Partitions: kadm.PartitionDetails{0: p}}}
}

// carry puts the partition on a loglet, whose last member is the given one.
func carry(f *Facts, state logletstatus.State, leader int32, last logletstatus.Member) {
	state.Loglet, last.Broker = 2, 3
	f.Replication = logletstatus.Report{
		Topics:  map[string]logletstatus.Topic{"orders": {Wanted: "raft", Shares: []logletstatus.Share{{State: state, Partitions: []int32{0}}}}},
		Loglets: []logletstatus.Loglet{{ID: 2, Backend: "raft", Leader: leader, Members: []logletstatus.Member{{Broker: 1, InSync: true}, {Broker: 2, InSync: true}, last}}},
	}
}

func version(supported, inUse int16) *kmsg.ApiVersionsResponse {
	return &kmsg.ApiVersionsResponse{
		SupportedFeatures: []kmsg.ApiVersionsResponseSupportedFeature{{Name: "metadata", MinVersion: 1, MaxVersion: supported}},
		FinalizedFeatures: []kmsg.ApiVersionsResponseFinalizedFeature{{Name: "metadata", MinVersionLevel: inUse, MaxVersionLevel: inUse}},
	}
}

// learner takes the vote from node 3, and gives it a view unless that is nil.
func learner(f *Facts, view *diagnosis.View) {
	f.Quorum.Observers = f.Quorum.CurrentVoters[2:]
	f.Quorum.CurrentVoters = f.Quorum.CurrentVoters[:2]
	if view != nil {
		view.Broker = 3
		f.Evidence.Views = map[int32]diagnosis.View{3: *view}
	}
}

func TestJudge(t *testing.T) {
	const (
		noMargin = "2 of 2 voters available: no further voter may fail"
		noVote   = "metadata-learners warning: the replica on node 3 does not vote: it is joining, or was demoted"
	)
	tests := []struct {
		name    string
		change  func(*Facts)
		healthy bool
		want    []string // every rule that is not ok, with its message
	}{
		{"all is well", func(*Facts) {}, true, nil},
		{"a consensus topic", func(f *Facts) {
			carry(f, logletstatus.State{Now: "raft"}, 1, logletstatus.Member{InSync: true})
		}, true, nil},
		{"a loglet has no majority", func(f *Facts) { carry(f, logletstatus.State{Now: "raft"}, -1, logletstatus.Member{}) }, false, []string{
			"loglet-leaders failed: loglet 2 of raft has no leader; it needs 2 of brokers [1,2,3]",
		}},
		{"a new loglet has no leader yet", func(f *Facts) {
			carry(f, logletstatus.State{Now: "isr", Why: "waiting"}, -1, logletstatus.Member{})
		}, true, []string{
			"topic-replication warning: orders: partition 0 is on isr: waiting",
		}},
		{"a member lags", func(f *Facts) {
			carry(f, logletstatus.State{Now: "raft"}, 1, logletstatus.Member{LagBytes: 700, LagMillis: 4210, SilentMillis: 190})
		}, true, []string{"loglet-members warning: loglet 2 of raft: broker 3 is 700 bytes and 4.2s behind, and last reported 200ms ago"}},
		{"a member is broken", func(f *Facts) {
			carry(f, logletstatus.State{Now: "raft"}, 1, logletstatus.Member{InSync: true, Broken: "disk full"})
		}, true, []string{"loglet-members warning: loglet 2 of raft: broker 3 cannot apply the log: disk full"}},
		{"a backend does not start", func(f *Facts) {
			f.Replication.Troubles = []logletstatus.Trouble{{Broker: 2, Backend: "raft", Why: "port in use"}}
		}, true, []string{"topic-backends warning: raft fails on broker 2: port in use"}},
		{"a consensus topic needs a majority in sync", func(f *Facts) {
			partition(f, kadm.PartitionDetail{Leader: 1, ISR: []int32{1}})
			f.MinISR["orders"], f.Replication.Topics = 1, map[string]logletstatus.Topic{"orders": {Wanted: "raft"}}
		}, false, []string{
			"min-isr failed: orders-0: in sync [1], quorate.replication=raft needs 2", "full-isr failed: orders-0: replicas [1,2,3], in sync [1]",
		}},
		{"the metadata log has no leader", func(f *Facts) { f.Quorum, f.QuorumError = nil, errors.New("timeout") }, false, []string{
			"metadata-leader failed: the leader of the metadata log is not known: timeout", "metadata-voters failed: unknown while there is no leader",
		}},
		{"a voter is silent", func(f *Facts) { f.Quorum.CurrentVoters[2].LastFetchTimestamp -= 6000 }, false, []string{
			"metadata-voters failed: the leader has not heard from the voter on node 3; 2 of 3 voters available: no further voter may fail",
		}},
		{"a voter was never heard from", func(f *Facts) { f.Quorum.CurrentVoters[2].LastFetchTimestamp = -1 }, false, []string{
			"metadata-voters failed: the leader has not heard from the voter on node 3; 2 of 3 voters available: no further voter may fail",
		}},
		{"the backend does not report its peers", func(f *Facts) {
			f.Quorum.CurrentVoters[2].LogEndOffset, f.Quorum.CurrentVoters[2].LastFetchTimestamp = -1, -1
		}, true, nil},
		{"a fixed member has lost its disk", func(f *Facts) {
			f.Log = &switchstatus.Overview{Observers: []switchstatus.Observer{{Broker: 3, Replica: 4}}}
			f.Evidence.Views = map[int32]diagnosis.View{3: {Broker: 3, MissingVote: humanize.DescribeLostVoter(3)}}
		}, false, []string{
			"metadata-voters failed: " + humanize.DescribeLostVoter(3) + "; 2 of 3 voters available: no further voter may fail",
		}},
		{"a voter lags", func(f *Facts) { f.Quorum.CurrentVoters[1].LogEndOffset = 10 }, false, []string{
			"metadata-voters failed: the voter on node 2 is 4990 entries behind; 2 of 3 voters available: no further voter may fail",
		}},
		{"a node joins as a voter", func(f *Facts) { learner(f, &diagnosis.View{MissingVote: "node 3 is joining"}) }, false, []string{
			"metadata-voters failed: node 3 is joining; " + noMargin,
		}},
		{"a voter was demoted", func(f *Facts) { learner(f, &diagnosis.View{}) }, true, []string{
			"metadata-voters warning: " + noMargin, noVote,
		}},
		{"a learner beside two voters did not answer", func(f *Facts) { learner(f, nil) }, false, []string{
			"metadata-voters failed: node 3 may be joining the metadata log: its replica does not vote, and the node did not answer; " + noMargin, noVote,
		}},
		{"a demoted voter is down", func(f *Facts) { learner(f, nil); f.Brokers[2].IsFenced = true }, false, []string{
			"metadata-voters warning: " + noMargin, "brokers-unfenced failed: broker 3 is fenced: it is down, or just starting", noVote,
		}},
		{"an observer beside two voters did not answer", func(f *Facts) {
			learner(f, nil)
			f.Log = &switchstatus.Overview{Observers: []switchstatus.Observer{{Broker: 3}}}
		}, true, []string{"metadata-voters warning: " + noMargin}},
		{"a learner beside three voters did not answer", func(f *Facts) {
			f.Quorum.Observers = []kmsg.DescribeQuorumResponseTopicPartitionReplicaState{{ReplicaID: 4}}
		}, true, []string{"metadata-learners warning: the replica on node 4 does not vote: it is joining, or was demoted"}},
		{"an observer is no learner", func(f *Facts) {
			f.Quorum.Observers = []kmsg.DescribeQuorumResponseTopicPartitionReplicaState{{ReplicaID: 4}, {ReplicaID: 5}}
			f.Log = &switchstatus.Overview{Observers: []switchstatus.Observer{{Broker: 4}}}
		}, true, []string{"metadata-learners warning: the replica on node 5 does not vote: it is joining, or was demoted"}},
		{"a switch is running", func(f *Facts) {
			f.Log = &switchstatus.Overview{Switch: switchstatus.Status{From: "a", To: "b", Step: "retire", WaitingFor: []int32{3}}}
		}, true, []string{"backend-switch warning: switching from a to b: step 6 of 6, retire (stopping the old backend); waiting for node 3"}},
		{"a switch was given up, and the files were changed back", func(f *Facts) {
			f.Log = &switchstatus.Overview{Switch: switchstatus.Status{GivenUp: "no leader"}}
		}, true, nil},
		{"the leader reports no fetch time for itself", func(f *Facts) {
			f.Quorum.CurrentVoters[0].LastFetchTimestamp = -1
			f.Quorum.CurrentVoters[0].LogEndOffset = 5000
		}, true, nil},
		{"a broker is fenced, one is gone", func(f *Facts) { f.Brokers[1].IsFenced = true; f.Brokers = f.Brokers[:2] }, false, []string{
			"metadata-voters warning: 1 of 3 voters available: less than a majority",
			"brokers-unfenced failed: broker 2 is fenced: it is down, or just starting; broker 3 is not registered, but votes on the metadata log",
		}},
		{"a node has just died", func(f *Facts) { f.Brokers[2].IsFenced = true }, false, []string{
			"metadata-voters warning: 2 of 3 voters available: no further voter may fail",
			"brokers-unfenced failed: broker 3 is fenced: it is down, or just starting",
		}},
		{"a node has died, and is not fenced yet", func(f *Facts) { f.Unheard = []int32{3} }, false, []string{
			"brokers-unfenced failed: broker 3 answers neither this client nor the controller: it is down, or just starting",
		}},
		{"no heartbeat without a leader", func(f *Facts) { f.Unheard, f.Quorum.LeaderID = []int32{3}, -1 }, false, []string{
			"metadata-leader failed: the metadata log has no leader",
		}},
		{"a fenced broker answers", func(f *Facts) {
			f.Brokers[2].IsFenced, f.Evidence.Views = true, map[int32]diagnosis.View{3: {Broker: 3}}
		}, false, []string{
			"metadata-voters warning: 2 of 3 voters available: no further voter may fail",
			"brokers-unfenced failed: broker 3 is fenced, although it runs: the controller does not hear it, or it is just starting",
		}},
		{"a bad link without an effect", func(f *Facts) {
			f.Evidence.Views = map[int32]diagnosis.View{1: {Broker: 1, Links: []diagnosis.Link{{Peer: 2, Address: "n2:7001", State: diagnosis.Silent}}}}
		}, true, []string{"nodes-working warning: node 1 cannot reach node 2 at n2:7001"}},
		{"a disk hangs, and nothing else shows it", func(f *Facts) {
			f.Evidence.Views = map[int32]diagnosis.View{1: {Broker: 1, Stalls: []diagnosis.Stall{{Job: "the log", Dir: "/data", Millis: 6000}}}}
		}, false, []string{"nodes-working failed: the disk of node 1 hangs, or is very slow: the log has been waiting for /data for 6s"}},
		{"two voters", func(f *Facts) { f.Quorum.CurrentVoters = f.Quorum.CurrentVoters[:2] }, true, []string{
			"metadata-voters warning: 2 of 2 voters available: no further voter may fail",
		}},
		{"one voter", func(f *Facts) { f.Quorum.CurrentVoters = f.Quorum.CurrentVoters[:1] }, true, nil},
		{"the user's topics come first", func(f *Facts) {
			partition(f, kadm.PartitionDetail{Leader: 1, ISR: []int32{1, 2}})
			p := f.Topics["orders"].Partitions[0]
			p.Topic = "__consumer_offsets"
			f.Topics[p.Topic] = kadm.TopicDetail{Topic: p.Topic, IsInternal: true, Partitions: kadm.PartitionDetails{0: p}}
		}, false, []string{
			"full-isr failed: orders-0: replicas [1,2,3], in sync [1,2]; __consumer_offsets-0: replicas [1,2,3], in sync [1,2]",
		}},
		{"a partition is offline", func(f *Facts) { partition(f, kadm.PartitionDetail{Leader: -1, ISR: []int32{3}}) }, false, []string{
			"no-offline-partitions failed: orders-0: no leader; replicas [1,2,3], in sync [3]",
			"min-isr failed: orders-0: in sync [3], min.insync.replicas is 2",
			"full-isr failed: orders-0: replicas [1,2,3], in sync [3]",
		}},
		{"a follower is out of sync", func(f *Facts) { partition(f, kadm.PartitionDetail{Leader: 1, ISR: []int32{1, 2}}) }, false, []string{
			"full-isr failed: orders-0: replicas [1,2,3], in sync [1,2]",
		}},
		{"another leader is preferred", func(f *Facts) { partition(f, kadm.PartitionDetail{Leader: 2, ISR: []int32{1, 2, 3}}) }, true, []string{
			"preferred-leaders warning: orders-0: led by 2, the preferred leader is 1",
		}},
		{"an upgrade under way", func(f *Facts) { f.Versions[3] = version(3, 2) }, true, []string{
			"same-version warning: these brokers run different versions: [1,2] and [3]",
		}},
		{"an unfinished upgrade", func(f *Facts) {
			for id := range f.Versions {
				f.Versions[id] = version(3, 2)
			}
		}, true, []string{"feature-level warning: metadata is 2, and every broker supports 3: it rises by itself unless feature.level.delay.ms holds it, or at once with quorate cluster upgrade"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			f := healthy()
			tt.change(&f)
			report := Judge(f)
			var got []string
			for _, r := range report.Findings {
				if r.State != OK && !r.OnlyUnchecked() {
					got = append(got, r.Rule+" "+string(r.State)+": "+strings.Join(r.Problems, "; "))
				}
			}
			if report.Healthy != tt.healthy || !slices.Equal(got, tt.want) {
				t.Errorf("healthy: %v\ngot  %q\nwant %q", report.Healthy, got, tt.want)
			}
		})
	}
}
