package replica

import (
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol/adminrpc"
	"github.com/quorate/quorate/protocol/record"
)

// The fifth of twelve records has its timestamp in microseconds.
func TestFutureTimestamp(t *testing.T) {
	tiered := []string{"remote.storage.enable", "true", "local.retention.ms", "1", "retention.ms", "200"}
	for name, tt := range map[string]struct {
		configs []string
		stops   adminrpc.Chore
		age     int64
		start   int64
		frees   bool
	}{
		"plain":           {[]string{"retention.ms", "1"}, adminrpc.Retention, 1, 4, false},
		"compacted":       {[]string{"cleanup.policy", "compact", "min.compaction.lag.ms", "1"}, adminrpc.Compaction, 1, 0, false},
		"tiered":          {tiered, adminrpc.Retention, 200, 4, true},
		"with a copy lag": {append(slices.Clone(tiered), "remote.copy.lag.ms", "1", "remote.copy.lag.bytes", "1000000"), adminrpc.Retention, 200, 4, true},
		"kept":            {[]string{"retention.ms", "-1"}, "", 0, 0, false},
	} {
		t.Run(name, func(t *testing.T) {
			c := newTieredCluster(t, 1)
			id := c.topic("orders", 1, []int32{1}, "internal.segment.bytes", "400", "durability.sync", "os", "retention.ms", "-1", "segment.ms", "9223372036854775807")
			future := time.Now().UnixMicro()
			for i := range 12 {
				b, timestamp := record.NewBuilder(), time.Now().UnixMilli()
				if i == 4 {
					timestamp = future
				}
				b.Add(timestamp, []byte{byte(i)}, make([]byte, 31))
				c.append(id, b.Bytes())
			}
			var changes []metadata.Record
			for pair := range slices.Chunk(tt.configs, 2) {
				changes = append(changes, metadata.ConfigRecord{Resource: metadata.ResourceOf(metadata.TopicResource, "orders"), Name: pair[0], Value: &pair[1]})
			}
			c.commit(changes...)

			var want []adminrpc.FutureTimestamp
			if tt.stops != "" {
				want = append(want, adminrpc.FutureTimestamp{Topic: "orders", Start: 4, End: 8, Timestamp: future, Stops: tt.stops, Until: future + tt.age})
			}
			c.await("the report", func() bool { return slices.Equal(c.nodes[1].manager().FutureTimestamps(), want) })
			p := c.leader(id)
			if tt.frees {
				c.await("an empty disk", func() bool { return p.log.Start() == 12 })
			}
			if got := p.State().Start; got != tt.start {
				t.Errorf("the partition starts at %d, want %d", got, tt.start)
			}
			if tt.stops == adminrpc.Retention {
				_, err := p.DeleteRecords(t.Context(), 8)
				c.must(err)
				c.await("retention to continue", func() bool { return p.State().Start == 12 })
			}
		})
	}
}

func TestFutureTimestampIsReportedOnlyIfRecordsAreOverdue(t *testing.T) {
	const ahead, recent, expired = 2 * time.Hour, -time.Hour, -8 * 24 * time.Hour
	for name, tt := range map[string]struct {
		times    []time.Duration // of the records, four to a segment
		reported bool
	}{
		"a new topic":                 {[]time.Duration{ahead}, false},
		"recent records":              {[]time.Duration{recent, ahead}, false},
		"an expired first record":     {[]time.Duration{expired, ahead}, true},
		"a segment that ended lately": {[]time.Duration{expired, ahead, recent, recent, recent}, false},
		"an expired next segment":     {[]time.Duration{ahead, expired, expired, expired, expired}, true},
	} {
		t.Run(name, func(t *testing.T) {
			c := newTieredCluster(t, 1)
			id := c.topic("orders", 1, []int32{1}, "internal.segment.bytes", "400", "durability.sync", "os", "retention.ms", "-1", "segment.ms", "9223372036854775807")
			for i, offset := range tt.times {
				b := record.NewBuilder()
				b.Add(time.Now().Add(offset).UnixMilli(), []byte{byte(i)}, make([]byte, 31))
				c.append(id, b.Bytes())
			}
			c.commit(metadata.ConfigRecord{Resource: metadata.ResourceOf(metadata.TopicResource, "orders"), Name: "retention.ms", Value: new("604800000")})
			c.await("the new retention", func() bool {
				l := logOwner{c.leader(id)}.inUse()
				return l != nil && l.settings.retention > 0
			})
			if got := c.nodes[1].manager().FutureTimestamps(); (len(got) > 0) != tt.reported {
				t.Errorf("got %+v, want a report: %t", got, tt.reported)
			}
		})
	}
}
