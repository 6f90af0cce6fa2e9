package status

import (
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensustest"
	"github.com/quorate/quorate/core/adminclient/logletstatus"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/replication/loglet"
)

type fixedLoglets struct {
	status   []loglet.Status
	backends map[string]consensus.Client
}

func (f fixedLoglets) Status() []loglet.Status               { return f.status }
func (f fixedLoglets) Backends() map[string]consensus.Client { return f.backends }

// troubledTopics returns broker 1's view of a cluster whose default is raft. Of orders, partition 0 is on a loglet, and
// the others are not, each for a reason of its own.
func troubledTopics(t *testing.T, loglets fixedLoglets) Topics {
	orders, plain, all := metadata.UUID{1}, metadata.UUID{2}, []int32{1, 2, 3}
	records := []metadata.Record{metadata.FeatureLevelRecord{Level: metadata.LatestFeatureLevel}}
	l := metadata.Loglet{ID: metadata.FirstLoglet, Backend: "raft", Terms: 1, Leader: 1, InSync: all, Formed: true}
	for id := int32(1); id <= 4; id++ {
		offer := metadata.Offer{Backend: "raft", Address: "h", MaxGroups: 1}
		if id == 4 {
			offer.Trouble = "port in use"
		} else {
			l.Members = append(l.Members, consensus.Member{ReplicaID: uint64(id), BrokerID: id, Address: "h", Role: consensus.Voter})
		}
		records = append(records, metadata.RegisterBrokerRecord{ID: id, Epoch: int64(id), Incarnation: metadata.UUID{byte(id)}},
			metadata.OffersRecord{Broker: id, Offers: []metadata.Offer{offer}})
	}
	records = append(records, metadata.TopicRecord{Name: "orders", ID: orders})
	for n, p := range []metadata.PartitionRecord{
		{Replicas: all, ISR: all},
		{Replicas: all, ISR: all[:2]},
		{Replicas: all[:2], ISR: all[:2]},
		{Replicas: []int32{1, 2, 4}, ISR: []int32{1, 2, 4}},
		{Replicas: []int32{2, 1, 3}, ISR: all},
	} {
		p.TopicID, p.Partition, p.Leader = orders, int32(n), 1
		records = append(records, p)
	}
	d := metadata.NewDelta(metadata.Empty())
	if err := d.ReplayAll(append(records, metadata.LogletRecord{Loglet: l},
		metadata.PartitionChangeRecord{TopicID: orders, Slot: &metadata.Slot{Loglet: l.ID, Stage: metadata.Joining}},
		metadata.PartitionChangeRecord{TopicID: orders, Slot: &metadata.Slot{Loglet: l.ID, Stage: metadata.Carried, Number: 1}},
		metadata.TopicRecord{Name: "plain", ID: plain}, metadata.PartitionRecord{TopicID: plain, Replicas: all, ISR: all, Leader: 1},
		metadata.ConfigRecord{Resource: metadata.ResourceOf(metadata.TopicResource, "plain"), Name: settings.Replication, Value: new("isr")},
	)); err != nil {
		t.Fatal(err)
	}
	return Topics{Broker: 1, Static: metadata.Static{settings.Replication: "raft"}, Image: d.Snapshot, Loglets: loglets}
}

// laggingLoglet is the loglet of troubledTopics as its leader sees it.
var laggingLoglet = loglet.Status{ID: metadata.FirstLoglet, Backend: "raft", Leader: 1, Terms: 1, Partitions: 1, RetainedBytes: 900, Members: []loglet.Lag{
	{Broker: 1, InSync: true}, {Broker: 2, InSync: true}, {Broker: 3, Bytes: 700, Time: 4 * time.Second, Silent: time.Second},
}}

func TestReplicationReport(t *testing.T) {
	got := troubledTopics(t, fixedLoglets{status: []loglet.Status{laggingLoglet}}).Status()
	orders := got.Topics["orders"]
	for partition, why := range []string{"", "broker 3 is not in sync", "not 2", "fails on broker 4: port in use", "limit of 1 groups"} {
		if s := orders.Of(int32(partition)); !strings.Contains(s.Why, why) || (s.Now == "raft") != (why == "") {
			t.Errorf("partition %d: got %+v, want the reason %q", partition, s, why)
		}
	}
	want := logletstatus.Report{
		Topics: map[string]logletstatus.Topic{"orders": orders},
		Loglets: []logletstatus.Loglet{{ID: 2, Backend: "raft", Leader: 1, Members: []logletstatus.Member{
			{Broker: 1, InSync: true}, {Broker: 2, InSync: true}, {Broker: 3, LagBytes: 700, LagMillis: 4000, SilentMillis: 1000},
		}}},
		Troubles: []logletstatus.Trouble{{Broker: 4, Backend: "raft", Why: "port in use"}},
	}
	if diff := cmp.Diff(want, got.Report); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// The last member of a loglet may also be the last of the metadata log, whose image then names a leader for good.
func TestReportOfALostMajority(t *testing.T) {
	for terms, want := range []int32{1, metadata.NoLeader} { // a member that is behind the image does not know better
		alone := loglet.Status{ID: metadata.FirstLoglet, Backend: "raft", Leader: metadata.NoLeader, Terms: int32(terms)}
		if l := troubledTopics(t, fixedLoglets{status: []loglet.Status{alone}}).Status().Loglets[0]; l.Leader != want || l.Members[1].LagBytes != -1 {
			t.Errorf("after %d terms: got %+v, want leader %d and no lags", terms, l, want)
		}
	}
}

func TestTopicsMetrics(t *testing.T) {
	// The two plugins disagree about a metric, which must not fail the scrape.
	raft := measured{Fake: consensustest.NewFake(), metrics: []consensus.Metric{{Name: "queue_length", Value: 3}}}
	zab := measured{Fake: consensustest.NewFake(), metrics: []consensus.Metric{{Name: "queue_length", Counter: true, Value: 4}}}
	zab.SetDown(true)
	reg := prometheus.NewRegistry()
	troubledTopics(t, fixedLoglets{
		status:   []loglet.Status{laggingLoglet, {ID: 9, Backend: "zab", Leader: metadata.NoLeader, Partitions: 1}},
		backends: map[string]consensus.Client{"raft": raft, "zab": zab},
	}).Register(reg)
	w := httptest.NewRecorder()
	promhttp.HandlerFor(reg, promhttp.HandlerOpts{}).ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), "GET", "/", nil))
	lines := strings.Split(w.Body.String(), "\n")
	for _, want := range []string{
		`replication_partitions{mechanism="isr"} 5`,
		`replication_partitions{mechanism="raft"} 1`,
		`replication_fallback_partitions{backend="raft",reason="out_of_sync"} 1`,
		`replication_fallback_partitions{backend="raft",reason="unsuitable"} 1`,
		`replication_fallback_partitions{backend="raft",reason="backend"} 1`,
		`replication_fallback_partitions{backend="raft",reason="group_limit"} 1`,
		`replication_backend_failing{backend="raft"} 0`,
		`loglet_groups{backend="raft"} 1`,
		`loglet_groups_limit{backend="raft"} 1`,
		`loglet_leaderless_groups{backend="raft"} 0`,
		`loglet_leaderless_groups{backend="zab"} 1`,
		`loglet_retained_bytes{backend="raft"} 900`,
		`loglet_member_lag_bytes{backend="raft",member="3"} 700`,
		`loglet_member_lag_seconds{backend="raft",member="3"} 4`,
		`topics_consensus_plugin_up{backend="raft"} 1`,
		`topics_consensus_plugin_up{backend="zab"} 0`,
		`topics_consensus_queue_length{backend="raft"} 3`,
	} {
		if !slices.Contains(lines, "quorate_"+want) {
			t.Errorf("no %s", want)
		}
	}
	if t.Failed() {
		t.Log(w.Body)
	}
}

func TestAMemberThatHasNotReportedHasNoLagInBytes(t *testing.T) {
	silent, values := laggingLoglet, gauges{}
	silent.Members = []loglet.Lag{{Broker: 3, Bytes: -1}}
	topicsMetrics{troubledTopics(t, fixedLoglets{status: []loglet.Status{silent}})}.countLoglets(values)
	if got, ok := values[gauge{memberLagBytes, "raft", "3"}]; ok {
		t.Errorf("got %v", got)
	}
}

func TestMemberWithoutALeaderSaysWhyItIsBroken(t *testing.T) {
	own := loglet.Status{ID: metadata.FirstLoglet, Leader: metadata.NoLeader, Broken: "the log has another format"}
	members := troubledTopics(t, fixedLoglets{status: []loglet.Status{own}}).Status().Loglets[0].Members
	if members[0].Broken != own.Broken || members[1].Broken != "" {
		t.Errorf("got %+v, want the reason of broker 1 alone", members)
	}
}
