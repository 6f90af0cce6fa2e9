//go:build integration

package upgrade

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

func (s *sample) goldenFile() string { return filepath.Join("testdata", s.commit, s.name+".json") }

// recordContents writes down what the previous release reads from its own sample.
func recordContents(t *testing.T, s *sample) {
	s.Binary = previous(t)
	ctx := within(t, time.Minute)
	s.start(ctx, t)
	s.awaitBackends(ctx, t)
	found, err := read(ctx, s.Node(1), "orders", "table")
	must.NoError(t, err)
	out, err := json.MarshalIndent(found, "", "  ")
	must.NoError(t, err)
	must.NoError(t, os.WriteFile(s.goldenFile(), append(out, '\n'), 0o644))
}

// recorded returns what the release itself has read from the sample.
func (s *sample) recorded(t *testing.T) (want contents) {
	t.Helper()
	content, err := os.ReadFile(s.goldenFile())
	must.NoError(t, err)
	must.NoError(t, json.Unmarshal(content, &want))
	return want
}

// checkChangedRecords checks the topics orders and table and the group readers after produceMore, compactTable and
// resumeGroup. first is what they held before.
func (s *sample) checkChangedRecords(ctx context.Context, t *testing.T, first contents, added int) {
	t.Helper()
	found, err := read(ctx, s.Node(1), "orders", "table")
	must.NoError(t, err)
	want := s.recorded(t)
	delete(want.Topics, "table")
	delete(want.Groups, "readers")
	want.heldBy(t, found)
	stillNewest(t, first.records["table-0"], found.records["table-0"])
	total := first.count("orders") + added
	if got := found.count("orders"); got != total {
		t.Errorf("got %d orders, want %d", got, total)
	}
	committed := int64(0)
	for _, offset := range found.Groups["readers"] {
		committed += offset
	}
	if committed != int64(total) {
		t.Errorf("the offsets of group readers add up to %d, want %d", committed, total)
	}
}

// heldBy checks that everything recorded is found again. Records may have been added.
func (c contents) heldBy(t *testing.T, found contents) {
	t.Helper()
	for name, want := range c.Topics {
		got := found.Topics[name]
		if got.ID != want.ID || !maps.Equal(got.Settings, want.Settings) || len(got.Partitions) != len(want.Partitions) {
			t.Errorf("topic %s has id %s, settings %v and %d partitions, want %s, %v and %d",
				name, got.ID, got.Settings, len(got.Partitions), want.ID, want.Settings, len(want.Partitions))
			continue
		}
		onBackend := got.onBackend
		for n, want := range want.Partitions {
			got, records := got.Partitions[n], found.records[partitionName(name, int32(n))]
			if len(records) < want.Records || digest(records[:want.Records]) != want.SHA256 {
				t.Errorf("%s-%d: the %d old records are not a prefix of the %d current ones", name, n, want.Records, len(records))
			}
			if got.LeaderEpoch < want.LeaderEpoch {
				t.Errorf("%s-%d: got leader epoch %d, want at least %d", name, n, got.LeaderEpoch, want.LeaderEpoch)
			}
			for epoch, end := range want.EpochEnds {
				// For consumers, the epoch that a move to a backend has begun continues the previous one.
				continued := onBackend && got.EpochEnds[epoch] == got.EpochEnds[epoch+1]
				if got.EpochEnds[epoch] != end && !continued {
					t.Errorf("%s-%d: leader epoch %d ends at %d, want %d", name, n, epoch, got.EpochEnds[epoch], end)
				}
			}
		}
	}
	for group, want := range c.Groups {
		if got := found.Groups[group]; !maps.Equal(got, want) {
			t.Errorf("group %s is at %v, want %v", group, got, want)
		}
	}
}

func (c contents) count(topic string) (n int) {
	for _, p := range c.Topics[topic].Partitions {
		n += p.Records
	}
	return n
}

// ordersAsWritten checks the topic against testdata/README.md.
func ordersAsWritten(t *testing.T, c contents) {
	t.Helper()
	// A producer leaves a batch uncompressed if compression would not shrink it; which
	// ones is part of the recorded digests.
	seen, zstd := map[int]bool{}, 0
	for p := range c.Topics["orders"].Partitions {
		last := map[string]int{}
		for _, r := range c.records[partitionName("orders", int32(p))] {
			number, err := strconv.Atoi(string(r.Value))
			if err != nil || number < 1 || number > 6000 || seen[number] {
				t.Fatalf("orders-%d, offset %d: %q is a duplicate or outside 1 to 6000", p, r.Offset, r.Value)
			}
			seen[number] = true
			codec, headers := codecs[r.Attrs.CompressionType()], fmt.Sprint(r.Headers)
			half := "without keys"
			if number <= 3000 {
				if r.Key != nil || codec != "lz4" || r.ProducerID < 0 || len(r.Headers) > 0 {
					t.Fatalf("record %d: key %q, %s, producer %d, headers %s", number, r.Key, codec, r.ProducerID, headers)
				}
			} else {
				half = "with keys"
				if string(r.Key) != fmt.Sprint("k", number) || codec != "zstd" && codec != "none" || headers != "[{source [116 101 115 116]}]" {
					t.Fatalf("record %d: key %q, %s, headers %s", number, r.Key, codec, headers)
				}
				if codec == "zstd" {
					zstd++
				}
			}
			if number < last[half] {
				t.Fatalf("orders-%d: %d comes after %d", p, number, last[half])
			}
			last[half] = number
		}
	}
	if len(seen) != 6000 || zstd == 0 {
		t.Errorf("got %d orders, %d of them in zstd; want 6000, some in zstd", len(seen), zstd)
	}
}

// tableAsWritten checks the compacted topic, before a compaction, against testdata/README.md.
func tableAsWritten(t *testing.T, records []*kgo.Record) {
	t.Helper()
	n := 0
	for round := 1; round <= 5; round++ {
		for key := 1; key <= 100; key++ {
			if n >= len(records) || string(records[n].Key) != fmt.Sprint("k", key) || string(records[n].Value) != fmt.Sprintf("%d-%d", round, key) {
				t.Fatalf("record %d of table is not %d-%d of k%d", n, round, key, key)
			}
			n++
		}
	}
	if len(records) != 501 || string(records[500].Key) != "k1" || records[500].Value != nil {
		t.Errorf("table has %d records and does not end with a tombstone of k1", len(records))
	}
}

// produceMore adds records to every partition, as a new idempotent producer, and returns
// how many.
func produceMore(ctx context.Context, t *testing.T, n *lab.Node, before contents) int {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(n.Client), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	must.NoError(t, err)
	defer client.Close()
	var more []*kgo.Record
	for i := range 300 {
		more = append(more, &kgo.Record{Topic: "orders", Partition: int32(i % 3), Value: []byte(strconv.Itoa(7000 + i))})
	}
	results := client.ProduceSync(ctx, more...)
	must.NoError(t, results.FirstErr())
	for _, r := range results {
		old := before.records[partitionName("orders", r.Record.Partition)]
		if slices.ContainsFunc(old, func(o *kgo.Record) bool { return o.ProducerID == r.Record.ProducerID }) {
			t.Fatalf("producer id %d was reused", r.Record.ProducerID)
		}
		if r.Record.Offset < int64(len(old)) {
			t.Fatalf("orders-%d: a new record at offset %d, after %d records", r.Record.Partition, r.Record.Offset, len(old))
		}
	}
	return len(more)
}

// compactTable has the table compacted, and waits until it is.
func (s *sample) compactTable(ctx context.Context, t *testing.T, before []*kgo.Record) {
	t.Helper()
	if s.has(withUsers) {
		s.setCleanerBackoff(ctx, t, "100")
		defer s.setCleanerBackoff(ctx, t, "20000")
	}
	n := s.Node(1)
	client, err := lab.Client(n.Client)
	must.NoError(t, err)
	defer client.Close()
	altered, err := kadm.NewClient(client).AlterTopicConfigs(ctx, []kadm.AlterConfig{
		{Name: "min.cleanable.dirty.ratio", Value: new("0.01")},
		{Name: "segment.bytes", Value: new("3000")}, // unlike segment.ms, it works on any date
	}, "table")
	must.NoError(t, err)
	must.NoError(t, altered[0].Err)
	must.NoError(t, lab.Await(ctx, "a compaction of table", func(ctx context.Context) (bool, string) {
		// New records close the segment that has the old ones.
		filler := kgo.KeyStringRecord("filler", strings.Repeat(rand.Text(), 10))
		filler.Topic = "table"
		if err := client.ProduceSync(ctx, filler).FirstErr(); err != nil {
			return false, err.Error()
		}
		now, err := lab.ReadPartition(ctx, []string{n.Client}, "table", 0)
		if err != nil {
			return false, err.Error()
		}
		left := slices.DeleteFunc(now, func(r *kgo.Record) bool { return r.Offset >= int64(len(before)) })
		return len(left) <= 101, fmt.Sprintf("%d of %d records left", len(left), len(before))
	}))
}

// stillNewest checks that a compaction kept the newest record of every key, as it was.
func stillNewest(t *testing.T, before, after []*kgo.Record) {
	t.Helper()
	newest, kept := map[string]string{}, map[string]string{}
	for _, r := range before {
		newest[string(r.Key)] = digest([]*kgo.Record{r})
	}
	for _, r := range after {
		kept[string(r.Key)] = digest([]*kgo.Record{r})
	}
	for key, want := range newest {
		if kept[key] != want {
			t.Errorf("the newest record of %s changed during the compaction", key)
		}
	}
}
