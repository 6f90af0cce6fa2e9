package consume

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/test/quoratetest"
)

func TestDrain(t *testing.T) {
	d := newDrain(nil, readUncommitted, "", nil, map[adminclient.PartitionID]span{{Topic: "a", Partition: 0}: {0, 2}, {Topic: "a", Partition: 1}: {0, 1}, {Topic: "a", Partition: 2}: {0, 5}, {Topic: "b", Partition: 0}: {3, 3}})
	steps := []struct {
		topic     string
		partition int32
		offset    int64
		before    bool // the record is before the end
		done      bool // nothing remains afterwards
	}{
		{"a", 0, 0, true, false},
		{"a", 1, 0, true, false},
		{"a", 1, 1, false, false}, // arrived after the end offset was fetched
		{"a", 1, 0, true, false},  // again, after a rebalance
		{"a", 2, 7, false, false}, // compaction and transactions leave gaps
		{"a", 0, 1, true, true},
		{"c", 0, 0, false, true},
	}
	for _, s := range steps {
		if got := d.read(&kgo.Record{Topic: s.topic, Partition: s.partition, Offset: s.offset}); got != s.before {
			t.Errorf("%s-%d offset %d: before the end %v, want %v", s.topic, s.partition, s.offset, got, s.before)
		}
		if got := d.done(); got != s.done {
			t.Errorf("after %s-%d offset %d: done %v, want %v", s.topic, s.partition, s.offset, got, s.done)
		}
	}
}

// Records that existed when a drain began may be gone before it reads them.
func TestDrainEndsWithoutRemovedRecords(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	cluster := quoratetest.Start(t, quoratetest.Config{Settings: map[string]string{"log.cleaner.backoff.ms": "50"}})
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.Addrs()...), kgo.MetadataMinAge(50*time.Millisecond))
	must(client, err)
	defer client.Close()
	write := func(topic string, values ...string) {
		for _, v := range values {
			must(client.ProduceSync(ctx, &kgo.Record{Topic: topic, Key: []byte("key"), Value: []byte(v)}).First())
		}
	}
	adm := kadm.NewClient(client)
	must(adm.CreateTopic(ctx, 1, 1, map[string]*string{"cleanup.policy": new("compact"), "max.compaction.lag.ms": new("1"), "segment.ms": new("1")}, "compacted"))
	must(adm.CreateTopic(ctx, 1, 1, nil, "trimmed"))
	write("trimmed", "a", "b")
	must(adm.DeleteRecords(ctx, kadm.Offsets{"trimmed": {0: {Topic: "trimmed", At: -1}}}))
	write("compacted", "a", "b")
	d := newDrain(client, readUncommitted, "", nil, map[adminclient.PartitionID]span{{Topic: "compacted", Partition: 0}: {0, 2}, {Topic: "trimmed", Partition: 0}: {0, 2}})
	d.progress = time.Time{}
	d.check(ctx)
	if d.done() {
		t.Fatal("the drain has skipped records that exist")
	}
	if !kafka.PollUntil(ctx, func() bool {
		write("compacted", "newer") // also seals the segment
		d.check(ctx)
		return d.done()
	}) {
		t.Errorf("the drain still waits for %v", d.spans)
	}
}
