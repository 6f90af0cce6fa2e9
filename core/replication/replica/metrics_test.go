package replica

import (
	"bytes"
	"log/slog"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/quorate/quorate/core/cluster/metadata"
)

func wantMetric(t *testing.T, name string, c prometheus.Collector, want int) {
	t.Helper()
	if got := testutil.ToFloat64(c); got != float64(want) {
		t.Errorf("%s: got %v, want %d", name, got, want)
	}
}

func gauges(t *testing.T, reg prometheus.Gatherer) map[string]float64 {
	t.Helper()
	families, err := reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	values := map[string]float64{}
	for _, f := range families {
		values[f.GetName()] = f.GetMetric()[0].GetGauge().GetValue()
	}
	return values
}

func TestISRChangesAreCounted(t *testing.T) {
	asLeader(t, []int32{1, 2}, func(t *testing.T, p fixture) {
		p.setISR(1)
		p.setISR(1, 2)
		p.setISR(2, 1)
		p.setISR(1, 2)
		wantMetric(t, "shrinks", p.m.metrics.isrShrinks, 1)
		wantMetric(t, "expansions", p.m.metrics.isrExpands, 1)
	})
}

func TestHealthyPartitionsRaiseNoAlert(t *testing.T) {
	asLeader(t, []int32{1, 2}, func(t *testing.T, p fixture) {
		p.publish(metadata.PartitionRecord{TopicID: p.key.topic, Partition: 1, Replicas: []int32{0, 1}, ISR: []int32{0, 1}, Leader: 0})
		reg := prometheus.NewRegistry()
		newMetrics(p.m.partitions, reg)
		for _, state := range []string{"offline", "under_replicated", "under_min_isr"} {
			if n, ok := gauges(t, reg)["quorate_replica_"+state+"_partitions"]; !ok || n != 0 {
				t.Errorf("%s partitions: got %v, %v; want 0", state, n, ok)
			}
		}
	})
}

func TestFetchLagCountsMissingCommittedRecords(t *testing.T) {
	asFollower(t, func(t *testing.T, p fixture) {
		newFetcher(p.m.following, 2).apply(map[*followerRole]position{&p.inSync.follower: p.position()}, wholeResponse(p.response(2, 5)))
		wantMetric(t, "lag", p.m.metrics.fetchLag, 3)
	})
}

func TestMissingLeaderIsLoggedExceptAtStartup(t *testing.T) {
	asFollower(t, func(t *testing.T, p fixture) {
		for _, tt := range []struct {
			prev   *leadership
			leader int32
			want   bool
		}{{nil, metadata.NoLeader, false}, {nil, 0, true}, {&leadership{}, metadata.NoLeader, true}} {
			var out bytes.Buffer
			logged := newInSyncReplicas(&localReplica{log: p.log, logger: slog.New(slog.NewTextHandler(&out, nil))})
			logged.count(tt.prev, &leadership{leader: tt.leader}, true)
			if got := out.Len() > 0; got != tt.want {
				t.Errorf("leader %d after %v: logged = %v, want %v", tt.leader, tt.prev, got, tt.want)
			}
		}
	})
}
