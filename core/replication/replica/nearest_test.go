package replica

import (
	"fmt"
	"testing"
	"time"

	"github.com/quorate/quorate/protocol"
)

func TestConsumersReadFromTheirRack(t *testing.T) {
	c := testCluster(t, 3, func(cfg *Config) { cfg.ReplicaLagTimeMax = time.Hour })
	topic := c.topic("orders", 1, []int32{1, 2, 3})
	end := c.mustProduce(c.on(1, topic), AcksAll, "a").End
	c.awaitMark(2, topic, end)
	c.awaitMark(3, topic, end)
	c.fence(3)
	for id := range c.nodes {
		c.await("the smaller ISR", func() bool { return len(c.on(id, topic).State().ISR) == 2 })
	}
	for _, tt := range []struct {
		name   string
		broker int32
		nearby []int32
		offset int64
		want   string
	}{
		{"the leader names the follower", 1, []int32{2}, 0, "read from 2"},
		{"also at the end, without waiting", 1, []int32{3, 2}, end, "read from 2"},
		{"the leader is nearby too", 1, []int32{2, 1}, 0, "records"},
		{"the nearby follower is out of sync", 1, []int32{3}, 0, "records"},
		{"the leader decides on the range", 1, []int32{2}, end + 1, "OFFSET_OUT_OF_RANGE"},
		{"the follower serves", 2, []int32{2}, 0, "records"},
		{"the follower does not serve other racks", 2, []int32{3}, 0, "NOT_LEADER_OR_FOLLOWER"},
		{"the follower lacks the offset", 2, []int32{2}, end + 1, "read from 1"},
		{"the follower is out of sync", 3, []int32{3}, 0, "read from 1"},
	} {
		part := FetchPart{TopicID: topic, Offset: tt.offset, MaxBytes: 1 << 20, CurrentLeaderEpoch: -1, LastFetchedEpoch: -1, Nearby: tt.nearby}
		res := c.nodes[tt.broker].manager().Fetch(t.Context(), FetchPlan{Parts: []FetchPart{part}, MinBytes: 1, MaxBytes: 1 << 20, MaxWait: time.Hour})[0]
		got := protocol.CodeOf(res.Err).String()
		if res.Records != nil {
			res.Records.Release()
			got = "records"
		} else if res.ReadFrom != nil {
			got = fmt.Sprint("read from ", *res.ReadFrom)
		}
		if got != tt.want {
			t.Errorf("%s: got %s, want %s", tt.name, got, tt.want)
		}
	}
}
