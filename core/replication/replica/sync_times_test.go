package replica

import (
	"testing"
	"testing/synctest"
	"time"

	dto "github.com/prometheus/client_model/go"

	"github.com/prometheus/client_golang/prometheus"
)

func TestSyncTimes(t *testing.T) {
	var s syncTimes
	start := time.Now()
	for i := range int64(10) {
		s.note(10*i, start.Add(time.Duration(i)*time.Second))
	}
	tests := []struct {
		end  int64
		want time.Time
	}{
		{90, start.Add(9 * time.Second)},
		{81, start.Add(9 * time.Second)},
		{80, start.Add(8 * time.Second)},
		{20, start.Add(2 * time.Second)},
		{5, start.Add(2 * time.Second)}, // the oldest round still remembered
		{91, time.Time{}},
	}
	for _, tt := range tests {
		if got := s.at(tt.end); !got.Equal(tt.want) {
			t.Errorf("offset %d was durable after %s, want %s", tt.end, got.Sub(start), tt.want.Sub(start))
		}
	}
}

// The metrics separate the wait for the local disk from the wait for followers.
func TestStagesOfAnAcknowledgement(t *testing.T) {
	for _, tt := range []struct {
		name               string
		slow               int32
		local, replication float64
	}{{"the leader's disk", 1, 1, 0}, {"a follower's disk", 2, 0, 1}} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				disks := map[int32]*faultFS{}
				c := testCluster(t, 2, heldDisks(disks))
				topic := c.topic("orders", 1, []int32{1, 2})
				ms := c.nodes[1].m.metrics
				pass(time.Second) // the follower is fetching
				time.AfterFunc(time.Second, disks[tt.slow].hold())
				c.mustProduce(c.on(1, topic), AcksAll, "a")
				local, replication := sumOf(t, ms.localSync), sumOf(t, ms.replication)
				if local != tt.local || replication != tt.replication {
					t.Errorf("local sync took %fs, replication %fs; want %fs and %fs", local, replication, tt.local, tt.replication)
				}
			})
		})
	}
}

func TestStagesOfAnAppend(t *testing.T) {
	c := testCluster(t, 1, nil)
	c.mustProduce(c.on(1, c.topic("orders", 1, []int32{1})), AcksAll, "a")
	if ms := c.nodes[1].m.metrics; sumOf(t, ms.validate) <= 0 || sumOf(t, ms.append) <= 0 {
		t.Error("validation and append took no time")
	}
}

func sumOf(t *testing.T, o prometheus.Observer) float64 {
	t.Helper()
	var m dto.Metric
	if err := o.(prometheus.Metric).Write(&m); err != nil {
		t.Fatal(err)
	}
	return m.GetHistogram().GetSampleSum()
}
