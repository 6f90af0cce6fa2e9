package replica

import (
	"context"
	"fmt"
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/replica/housekeeping"
	"github.com/quorate/quorate/protocol/record"
)

// latest returns the last value of every key on a replica, and how many records it has.
func latest(t *testing.T, p *Partition) (values map[string]string, records int) {
	t.Helper()
	b, err := bytesOf(p, p.log.End())
	if err != nil {
		t.Fatal(err)
	}
	values = map[string]string{}
	for batch := range record.Split(b) {
		for r, err := range batch.Records(record.DefaultDecompressLimits()) {
			if err != nil {
				t.Fatal(err)
			}
			values[string(r.Key)] = string(r.Value)
			records++
		}
	}
	return values, records
}

// Every broker compacts its replicas; one that was away copies a log with gaps, joins
// the ISR, and leads.
func TestCompactedLogIsReplicated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testCluster(t, 3, func(cfg *Config) { cfg.CleanerBackoff = 5 * time.Millisecond })
		topic := c.topic("state", 1, []int32{1, 2, 3}, "cleanup.policy", "compact", "segment.bytes", "400", "min.cleanable.dirty.ratio", "0.01")
		c.isolate(3, true)
		leader := c.on(1, topic)
		c.mustAppendLocal(leader, keyed("key0", "first")) // makes broker 3 lag
		c.awaitISR(topic, 1, 2)
		want := map[string]string{}
		put := func(p *Partition, i int) {
			t.Helper()
			key, value := fmt.Sprint("key", i%7), fmt.Sprint("value", i)
			a, err := p.Append(keyed(key, value), AcksAll, AppendOptions{})
			if err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			if err := p.AwaitAcks(ctx, a, AcksAll); err != nil {
				t.Fatal(err)
			}
			want[key] = value
		}
		for i := range 120 {
			put(leader, i)
		}
		for _, id := range []int32{1, 2} {
			c.await(fmt.Sprintf("broker %d has compacted its log", id), func() bool {
				_, records := latest(t, c.on(id, topic))
				return records < 30
			})
		}
		c.isolate(3, false)
		c.awaitISR(topic, 1, 2, 3)
		c.elect(topic, 3)
		for i := range 30 {
			put(c.on(3, topic), 1000+i)
		}
		for id := range c.nodes {
			c.await(fmt.Sprintf("broker %d has everything", id), func() bool { return c.on(id, topic).log.End() == 151 })
			if got, _ := latest(t, c.on(id, topic)); !maps.Equal(got, want) {
				t.Errorf("broker %d has %v, want %v", id, got, want)
			}
			if n := gauges(t, c.nodes[id].metrics)["quorate_log_cleaner_uncleanable_partitions"]; n != 0 {
				t.Errorf("broker %d has set its log aside", id)
			}
		}
	})
}

// Dynamic settings take effect immediately, and so does deleting them.
func TestCleanerSettings(t *testing.T) {
	c := testCluster(t, 1, func(cfg *Config) { cfg.CleanerBackoff = time.Hour })
	topic := c.topic("state", 1, []int32{1}, "cleanup.policy", "compact", "segment.bytes", "400", "min.cleanable.dirty.ratio", "0.01")
	p := c.on(1, topic)
	for i := range 50 {
		c.mustAppendLocal(p, keyed("key", fmt.Sprint(i)))
	}
	set := func(broker, name string, value *string) {
		c.commit(metadata.ConfigRecord{Resource: metadata.ConfigResource{Type: metadata.BrokerResource, Name: broker}, Name: name, Value: value})
	}
	set("1", "log.cleaner.threads", new("3"))
	set("", "log.cleaner.io.max.bytes.per.second", new("1000000.0"))
	set("", "log.cleaner.backoff.ms", new("5"))
	want := housekeeping.CleanerSettings{Threads: 3, BufferBytes: p.host.cfg.CleanerBufferBytes, BytesPerSecond: 1e6, Backoff: 5 * time.Millisecond}
	if got := p.host.cfg.cleanerSettings(c.image.Load()); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	c.await("the log is compacted", func() bool {
		_, records := latest(t, p)
		return records < 50
	})
	set("", "log.cleaner.backoff.ms", nil)
	if got := p.host.cfg.cleanerSettings(c.image.Load()).Backoff; got != time.Hour {
		t.Errorf("back-off %s, want the static value", got)
	}
}
